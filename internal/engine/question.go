package engine

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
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

// AnswerIn returns the answer in the state of an ack. The error is report.ErrSilent if there is none, and report.ErrTooLarge if
// decoding it would take too much memory.
func AnswerIn(state []byte) (a report.Answer, err error) {
	b, ok := node.EntryIn(state, hasAnswer)
	if !ok {
		return a, report.ErrSilent
	}
	if err = checkAnswerSize(b); err == nil {
		err = json.Unmarshal(b, &a)
	}
	return a, err
}

// questionIn returns the question that a frame has.
func questionIn(f *swim.Frame) (q report.Question, asks bool) {
	if f.Kind != swim.FramePing {
		return q, false
	}
	b, ok := node.EntryIn(f.State, hasQuestion)
	return q, ok && json.Unmarshal(b, &q) == nil
}

// maxAnswerTime is how long a client may take to read an answer.
const maxAnswerTime = 3 * time.Second

var errBusy = errors.New("too many questions at once; ask from the host of a member, where there are places for you")

// classOf returns the class of the client of a connection.
func (e *Engine) classOf(s *transport.Stream, framing seal.Framing) clientClass {
	switch host := s.Peer().Addr(); {
	case seal.RightsOf(framing) == seal.Reads:
		return reader
	case seal.RightsOf(framing) == seal.Member:
		return insider
	case !isProxied(s) && (host.IsLoopback() || e.lives(host)):
		return insider
	}
	return outsider
}

// answerQuestion answers a query on a connection.
func (e *Engine) answerQuestion(s *transport.Stream, framing seal.Framing, q report.Question) error {
	class := e.classOf(s, framing)
	q.Stranger = q.Stranger || class == outsider
	ctx, cancel := context.WithTimeout(e.life, reportEvery)
	defer cancel()
	answer, err := swim.Frame{Kind: swim.FrameAck, From: e.us()}, errBusy
	select {
	case e.answers.slots[class] <- struct{}{}:
		defer func() { <-e.answers.slots[class] }()
		answer.State, err = e.answerState(e.life, q, false)
	case <-ctx.Done():
	}
	if err != nil {
		answer = swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()}
	}
	_ = s.Conn().SetDeadline(time.Now().Add(maxAnswerTime))
	return e.write(framing, &answer)
}

// Inspect answers a query of the application itself.
func (e *Engine) Inspect(ctx context.Context, q report.Question) (report.Answer, error) {
	state, err := e.answerState(ctx, q, true)
	if err != nil {
		return report.Answer{}, err
	}
	return AnswerIn(state)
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
