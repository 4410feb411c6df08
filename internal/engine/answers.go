package engine

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
)

const (
	maxQueries  = 32          // that are answered at a time, for each class of client
	reportEvery = time.Second // an answer is reused for this long, so the cost of queries does not grow with their rate
)

// A clientClass has query slots of its own, so that no class can starve another.
type clientClass int

const (
	outsider clientClass = iota // no key, and not on a member's host
	reader                      // a read-only key
	insider                     // a cluster key, or without keys a member's host
	classes
)

// answers is the state of the query service.
type answers struct {
	slots [classes]chan struct{}
	layer seal.Layer // for queries that this node sends

	mu    sync.Mutex // guards the map, but not its entries
	cache map[answerKind]*cachedAnswer
}

// An answerKind is all that an answer depends on. The application's own queries, such as health probes, have separate entries and
// therefore never wait for a remote client.
type answerKind struct{ summary, noValues, stranger, local bool }

type cachedAnswer struct {
	mu    sync.Mutex // held while the answer is built, so that concurrent queries share the work; taken before the engine's lock
	state []byte
	err   error
	at    time.Time
	paths time.Duration // paths.last when it was built
}

func newAnswers(layer seal.Layer) *answers {
	a := &answers{layer: seal.ForQueries(layer), cache: map[answerKind]*cachedAnswer{}}
	for class := range a.slots {
		a.slots[class] = make(chan struct{}, maxQueries)
	}
	return a
}

func (a *answers) entry(kind answerKind) *cachedAnswer {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.cache[kind] == nil {
		a.cache[kind] = new(cachedAnswer)
	}
	return a.cache[kind]
}

// QueryLayer returns the encryption layer for queries that this node sends.
func (e *Engine) QueryLayer() seal.Layer { return e.answers.layer }

// answerState returns the state of the ack to a query. local says that the application itself asks.
func (e *Engine) answerState(ctx context.Context, q report.Question, local bool) ([]byte, error) {
	if q.Of != "" && q.Of != e.us().Name {
		return e.forward(ctx, q)
	}
	if q.Try {
		e.tryPaths()
	}
	q.NoValues = q.NoValues || q.Stranger
	c := e.answers.entry(answerKind{q.Summary, q.NoValues, q.Stranger, local})
	c.mu.Lock()
	defer c.mu.Unlock()
	e.mu.Lock()
	paths := e.paths.last
	e.mu.Unlock()
	if time.Since(c.at) >= reportEvery || q.Try && c.paths != paths {
		c.state, c.err = e.encodeAnswer(q)
		c.at, c.paths = time.Now(), paths
	}
	return c.state, c.err
}

// encodeAnswer builds an answer that clients accept. If the member list alone leaves no room, it drops the values, and then the
// healthy members.
func (e *Engine) encodeAnswer(q report.Question) ([]byte, error) {
	for truncated := false; ; truncated = true {
		a := e.Report(q)
		a.Truncated = a.Truncated || truncated
		b, err := json.Marshal(a)
		if err == nil {
			err = checkAnswerSize(b)
		}
		switch {
		case err == nil:
			return fields.Append([]byte{hasAnswer}, b), nil
		case !errors.Is(err, report.ErrTooLarge) || q.NoValues && q.Summary:
			return nil, err
		}
		q.NoValues, q.Summary = true, q.Summary || q.NoValues
	}
}
