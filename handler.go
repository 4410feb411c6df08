package nekton

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inbox"
)

// Handle registers f for the broadcasts and requests of a topic, replacing any previous handler. The result of f is the response to
// a request, and is ignored for a broadcast. A message that arrives before the call finds no handler: see [Config.Handlers]. Handle
// does not wait for a running call of the previous handler, so that may overlap with the first call of f.
//
// The messages of one topic are handled one at a time, and the broadcasts of one sender in the order of sending; see also
// [Node.HandleConcurrently]. While f is busy, up to 32 MiB of broadcasts are queued per topic, which is more than repair can bring at
// once. Further ones are dropped, and counted in [Stats.MessagesLost]. Up to 1,000 requests are queued per topic, and up to 4,096 or
// 128 MiB for all topics together. Beyond that, [Node.Ask] fails with [ErrBusy].
//
// A panic in f crashes the process, as in any goroutine. Handle panics if f is nil.
func (n *Node) Handle(topic string, f func(Message) (answer []byte, err error)) {
	n.HandleConcurrently(topic, 1, f)
}

// HandleConcurrently is like [Node.Handle], but calls f for up to limit messages at a time, each in its own goroutine. With a limit
// above 1, broadcasts may be handled out of order. A limit of 0 means 1. It panics if f is nil, or limit is negative or above 1,000.
func (n *Node) HandleConcurrently(topic string, limit int, f func(Message) (answer []byte, err error)) {
	h := Handler{Func: f, Concurrency: limit}
	if err := h.validate(); err != nil {
		panic(fmt.Sprintf("nekton: handler for topic %q: %v", topic, err))
	}
	n.register(topic, h)
}

// A Handler is an entry of [Config.Handlers].
type Handler struct {
	// Func is called for each message of the topic, as described at [Node.Handle].
	Func func(Message) (answer []byte, err error)
	// Concurrency is how many calls of Func may run at a time, up to 1,000. The default is 1. See [Node.HandleConcurrently].
	Concurrency int
}

// maxConcurrency limits the goroutines of one handler, which run for as long as it is registered.
const maxConcurrency = 1000

func (h Handler) validate() error {
	switch {
	case h.Func == nil:
		return errors.New("the function is nil")
	case h.Concurrency < 0 || h.Concurrency > maxConcurrency:
		return fmt.Errorf("concurrency is %d, but must be from 0 to %d", h.Concurrency, maxConcurrency)
	}
	return nil
}

// validateHandlers returns the problems of Config.Handlers.
func (c *Config) validateHandlers() (errs []error) {
	for _, topic := range slices.Sorted(maps.Keys(c.Handlers)) {
		if err := cmp.Or(checkSize(topic, nil, MaxMessage), c.Handlers[topic].validate()); err != nil {
			errs = append(errs, fmt.Errorf("Handlers[%.256q]: %w", topic, err))
		}
	}
	return errs
}

// register replaces the handler of a topic. Queued messages move to the new one.
//
// Calling remove ends this handler and waits for its goroutines. Unless another has replaced it, queued requests are told that the topic
// has no handler.
func (n *Node) register(topic string, h Handler) (remove func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return func() {}
	}
	next, removeReader := n.capacityFor(topic).calls.Read(n.ctx, topic)
	var running sync.WaitGroup
	for range max(1, h.Concurrency) {
		running.Add(1)
		n.spawn(func() { defer running.Done(); runHandler(next, h.Func) })
	}
	return func() {
		for _, c := range removeReader() {
			c.answer <- reply{err: errors.New(noHandler(topic))}
		}
		running.Wait()
	}
}

// runHandler calls f for queued messages, until the handler is replaced or removed, or the node is closed.
func runHandler(next func() (call, bool), f func(Message) ([]byte, error)) {
	for c, ok := next(); ok; c, ok = next() {
		answer, err := f(c.message)
		if c.answer == nil {
			continue
		}
		if err != nil && meansNotHandled(c.message.Topic, err.Error()) { // such as the relayed Text of an AnswerError
			err = fmt.Errorf("handler: %w", err)
		}
		c.answer <- reply{bytes.Clone(answer), err} // f may reuse the slice
	}
}

type call struct {
	message Message
	answer  chan reply // capacity 1; nil for a broadcast
}

type reply struct {
	body []byte
	err  error
}

// enqueueBroadcast queues a broadcast for its handler, or drops it if the queue is full.
func (n *Node) enqueueBroadcast(m Message) {
	if err := n.capacityFor(m.Topic).calls.AddBroadcast(m.Topic, call{message: m}, len(m.Topic)+len(m.Body)); err == inbox.ErrFull {
		n.noteFullQueue(m.Topic)
	}
}

// enqueueRequest queues a request for its handler, or rejects it.
func (n *Node) enqueueRequest(m Message) (answer chan reply) {
	answer = make(chan reply, 1)
	switch n.capacityFor(m.Topic).calls.AddRequest(m.Topic, call{m, answer}, max(len(m.Body), requestCost)) {
	case inbox.ErrNoReader:
		answer <- reply{err: errors.New(noHandler(m.Topic))}
	case inbox.ErrFull:
		n.noteFullQueue(m.Topic)
		answer <- reply{err: errors.New(tooMany)}
	}
	return answer
}

func (n *Node) noteFullQueue(topic string) {
	n.lost.Add(1)
	if n.pace.Due("lost " + topic) {
		n.log(slog.LevelWarn, "handler queue is full, dropping messages; see nekton_messages_lost_total", "topic", topic)
	}
}

// tooMany and noHandler are the responses of a node that cannot call a handler. Other releases compare these texts.
const tooMany = "too many messages are waiting"

func noHandler(topic string) string { return fmt.Sprintf("no handler for topic %q", topic) }

// meansNotHandled reports whether a caller takes an error text as proof that no handler ran.
func meansNotHandled(topic, text string) bool {
	return text == tooMany || text == engine.ErrAnother.Error() || text == noHandler(topic)
}
