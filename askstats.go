package nekton

import (
	"context"
	"errors"
	"sync"
	"time"
)

// AskStats counts a node's finished calls of [Node.Ask] by result, including those of [Node.AskAll]. It omits the topics of nekton's own
// packages.
type AskStats struct {
	OK           uint64
	RemoteErrors uint64 // an [AnswerError]
	NoMember     uint64 // [ErrNoMember]
	Busy         uint64 // [ErrBusy]
	Canceled     uint64 // by the caller
	Failed       uint64 // any other error, such as a timeout
	// Durations has all of these calls, whatever their result.
	Durations Histogram
}

// An askCounter collects AskStats. The zero value is ready for use.
type askCounter struct {
	mu    sync.Mutex // guards stats
	stats AskStats
}

// count records a call of Ask. It is meant to be deferred, so it takes a pointer to the call's error.
func (c *askCounter) count(topic string, began time.Time, err *error) {
	if classOf(topic) == internalTraffic {
		return
	}
	result, took := c.stats.counterOf(*err), time.Since(began)
	c.mu.Lock()
	defer c.mu.Unlock()
	*result++
	c.stats.Durations.add(took)
}

func (c *askCounter) read() AskStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// counterOf returns the field that counts calls with this error.
func (s *AskStats) counterOf(err error) *uint64 {
	switch {
	case err == nil:
		return &s.OK
	case errors.As(err, new(*AnswerError)):
		return &s.RemoteErrors
	case errors.Is(err, ErrNoMember):
		return &s.NoMember
	case errors.Is(err, ErrBusy):
		return &s.Busy
	case errors.Is(err, context.Canceled):
		return &s.Canceled
	}
	return &s.Failed
}
