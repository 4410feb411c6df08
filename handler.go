package nekton

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/nekton-go/nekton/internal/inbox"
	"github.com/nekton-go/nekton/internal/triage"
)

// Handle registers f for the broadcasts and requests of a topic, replacing any previous handler. The result of f is the response to
// a request, and is ignored for a broadcast. A message that arrives before the call finds no handler: see [Config.Handlers]. Handle
// does not wait for a running call of the previous handler, so that may overlap with the first call of f.
//
// The messages of one topic are handled one at a time, and the broadcasts of one sender in the order of sending; see also
// [Node.HandleConcurrently]. While f is busy, up to 32 MiB of broadcasts are queued per topic, which is more than repair can bring at
// once. Further ones are dropped, and counted in [Stats.MessagesLost]. Up to 1,000 requests are queued per topic, and up to 4,096 or
// 128 MiB for all topics together. Beyond that, [Node.Ask] fails with [ErrBusy]. A request whose caller has given up leaves the queue,
// and is counted in [Stats.RequestsSkipped].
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

func (h Handler) concurrency() int { return max(1, h.Concurrency) }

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
	handle := func(c *call) { n.runCall(c, h) }
	var running sync.WaitGroup
	for range h.concurrency() {
		running.Add(1)
		n.spawn(func() { defer running.Done(); runHandler(next, handle) })
	}
	return func() {
		for _, c := range removeReader() {
			c.refuse(noHandler(topic))
		}
		running.Wait()
	}
}

// runHandler handles queued messages, until the handler is replaced or removed, or the node is closed.
func runHandler(next func() (*call, bool), handle func(*call)) {
	for c, ok := next(); ok; c, ok = next() {
		handle(c)
	}
}

func (n *Node) runCall(c *call, h Handler) {
	if c.answer != nil {
		n.runRequest(c, h)
		return
	}
	_, _ = h.Func(c.message) // a broadcast has no response
}

// A call is a message on its way to a handler.
type call struct {
	message Message
	answer  chan reply     // capacity 1; nil for a broadcast
	request triage.Request // zero for a broadcast
}

type reply struct {
	body []byte
	err  error
}

// enqueueBroadcast queues a broadcast for its handler, or drops it if the queue is full.
func (n *Node) enqueueBroadcast(m Message) {
	m.ctx = n.ctx
	err := n.capacityFor(m.Topic).calls.AddBroadcast(m.Topic, &call{message: m}, len(m.Topic)+len(m.Body))
	if err == inbox.ErrFull {
		n.noteFullQueue(m.Topic)
	}
}

func (n *Node) noteFullQueue(topic string) {
	n.lost.Add(1)
	if n.pace.Due("lost " + topic) {
		n.log(slog.LevelWarn, "handler queue is full, dropping messages; see nekton_messages_lost_total", "topic", topic)
	}
}
