package engine

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// A question for a report is an entry in the state of a ping on a stream, and its answer is one in the ack. Nodes of the first
// release skip the entry, and send an ack without an answer. Whoever asks need not be a member, and need not know the name of
// the cluster:
//
//	8 │ question    JSON of report.Question
//	9 │ answer      JSON of report.Answer
//
// Entries below 7 are in package node: see exchange.go there.
const (
	hasQuestion = 8
	hasAnswer   = 9
)

// AppendQuestion appends a question to the state of a ping.
func AppendQuestion(state []byte, q report.Question) []byte {
	b, _ := json.Marshal(q) // it has nothing that could fail
	return fields.Append(append(state, hasQuestion), b)
}

// AnswerIn returns the answer in the state of an ack. The error is report.ErrSilent if there is none.
func AnswerIn(state []byte) (a report.Answer, err error) {
	if b, ok := node.EntryIn(state, hasAnswer); ok {
		err = json.Unmarshal(b, &a)
		return a, err
	}
	return a, report.ErrSilent
}

// questionIn returns the question that a frame has.
func questionIn(f *swim.Frame) (q report.Question, asks bool) {
	if f.Kind != swim.FramePing {
		return q, false
	}
	b, ok := node.EntryIn(f.State, hasQuestion)
	return q, ok && json.Unmarshal(b, &q) == nil
}

const (
	maxAsking     = 32              // questions that are answered at a time: of strangers, and the same of all others
	maxAnswerTime = 3 * time.Second // that somebody may take to read an answer
	maxPassOn     = 2 * time.Second // that another member may take to answer
	reportEvery   = time.Second     // within this time, the same answer is given again
)

// answers are what questions need. Strangers have places of their own, so that they do not lock out who asks from the host of a
// member, such as an operator who is logged in there, or has a key.
type answers struct {
	strangers, others chan struct{}

	mu   sync.Mutex // guards what follows; taken before the lock of the engine
	made map[report.Question]madeAnswer
}

type madeAnswer struct {
	state []byte
	at    time.Time
}

var errBusy = errors.New("too many questions at once; ask from the host of a member, where there are places for you")

// answerQuestion answers a question for a report.
func (e *Engine) answerQuestion(s *transport.Stream, framing seal.Framing, q report.Question) error {
	host := s.Peer().Addr()
	trusted := seal.RightsOf(framing) != seal.Clear || host.IsLoopback() || e.lives(host)
	places := e.answers.strangers
	if trusted {
		places = e.answers.others
	}
	q.Stranger = q.Stranger || !trusted
	ctx, cancel := context.WithTimeout(e.life, reportEvery)
	defer cancel()
	answer, err := swim.Frame{Kind: swim.FrameAck, From: e.us()}, errBusy
	select {
	case places <- struct{}{}:
		defer func() { <-places }()
		answer.State, err = e.answerState(e.life, q)
	case <-ctx.Done():
	}
	if err != nil {
		answer = swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
	}
	_ = s.Conn().SetDeadline(time.Now().Add(maxAnswerTime))
	return framing.Write(e.cfg.Wire.AppendFrame(nil, &answer))
}

// Inspect answers a question for the program itself.
func (e *Engine) Inspect(ctx context.Context, q report.Question) (report.Answer, error) {
	state, err := e.answerState(ctx, q)
	if err != nil {
		return report.Answer{}, err
	}
	return AnswerIn(state)
}

// answerState returns the state of the ack to a question.
func (e *Engine) answerState(ctx context.Context, q report.Question) ([]byte, error) {
	if q.Of != "" && q.Of != e.us().Name {
		return e.passOn(ctx, q)
	}
	if q.Try {
		e.tryPaths()
	}
	e.answers.mu.Lock()
	defer e.answers.mu.Unlock()
	kind := report.Question{Summary: q.Summary, NoValues: q.NoValues || q.Stranger, Stranger: q.Stranger}
	if made := e.answers.made[kind]; !q.Try && time.Since(made.at) < reportEvery {
		return made.state, nil
	}
	b, err := json.Marshal(e.Report(kind))
	if err != nil {
		return nil, err
	}
	made := madeAnswer{fields.Append([]byte{hasAnswer}, b), time.Now()}
	e.answers.made[kind] = made
	return made.state, nil
}

// passOn asks another member, and returns the state of its ack as it came.
func (e *Engine) passOn(ctx context.Context, q report.Question) (state []byte, err error) {
	name := q.Of
	q.Of = ""
	f := swim.Frame{Kind: swim.FramePing, Name: name, State: AppendQuestion(nil, q), From: e.us()}
	e.mu.Lock()
	m := e.node.Core().View().Get(name)
	e.mu.Unlock()
	if m.State == member.Unknown {
		return nil, errors.New("it knows no member of that name")
	}
	ctx, cancel := context.WithTimeout(ctx, maxPassOn)
	defer cancel()
	connected := false
	err = e.begin(withName(ctx, name), m.Addr, &f, func(_ *transport.Stream, framing seal.Framing) error {
		connected = true
		b, err := framing.Next()
		if err == nil {
			err = e.cfg.Wire.ParseFrame(b, &f)
		}
		state = bytes.Clone(f.State)
		return err
	})
	if err != nil {
		return nil, WhyNoAnswer(ctx, connected, err)
	}
	return state, nil
}

// WhyNoAnswer says for people why a question has no answer.
func WhyNoAnswer(ctx context.Context, connected bool, err error) error {
	switch late := errors.Is(ctx.Err(), context.DeadlineExceeded); {
	case transport.IsRefused(err):
		return report.ErrEnded
	case late && connected:
		return report.ErrHangs
	case late:
		return report.ErrNoHost
	}
	return err
}
