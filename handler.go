package nekton

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"github.com/nekton-go/nekton/internal/engine"
)

// Handle registers f for the broadcasts and requests of a topic, replacing any previous handler. The result of f is the response to
// a request, and is ignored for a broadcast. A message that arrives before the call finds no handler: see [Config.Handlers]. Handle
// does not wait for a running call of the previous handler, so that may overlap with the first call of f.
//
// The messages of one topic are handled one at a time, and the broadcasts of one sender in the order of sending; see also
// [Node.HandleConcurrently]. While f is busy, up to 1,000 messages are queued per topic, and up to 128 MiB or 4,096 requests for all
// topics together. Beyond that, broadcasts are dropped, and [Node.Ask] fails with [ErrBusy].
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
		_, err := pack(topic, nil, MaxMessage)
		err = cmp.Or(err, c.Handlers[topic].validate())
		if err != nil {
			errs = append(errs, fmt.Errorf("Handlers[%.256q]: %w", topic, err))
		}
	}
	return errs
}

// register replaces the handler of a topic. Queued messages move to the new one.
func (n *Node) register(topic string, h Handler) {
	t := &handler{make(chan call, maxWaiting), make(chan struct{})}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return
	}
	if old := n.topics[topic]; old != nil {
		close(old.replaced)
		for len(old.calls) > 0 {
			select {
			case c := <-old.calls:
				t.calls <- c
			default: // the old handler has just taken the last call
			}
		}
	}
	n.topics[topic] = t
	for range max(1, h.Concurrency) {
		n.spawn(func() { n.runHandler(topic, t, h.Func) })
	}
}

// runHandler calls f for queued messages, until the handler is replaced or the node is closed.
func (n *Node) runHandler(topic string, t *handler, f func(Message) ([]byte, error)) {
	for n.ctx.Err() == nil {
		select {
		case c := <-t.calls:
			n.queued[classOf(topic)].Add(-c.cost)
			answer, err := f(c.message)
			if err != nil && meansNotHandled(topic, err.Error()) { // such as the relayed Text of an AnswerError
				err = fmt.Errorf("handler: %w", err)
			}
			c.answer <- reply{bytes.Clone(answer), err} // f may reuse the slice
		case <-t.replaced:
			return
		case <-n.ctx.Done():
		}
	}
}

const (
	// maxWaiting is how many messages of one topic wait for their handler.
	maxWaiting = 1000
	// maxWaitingBytes is how much memory the messages of all application topics may take while they wait. Internal topics have a
	// quarter as much of their own.
	maxWaitingBytes = 128 * MaxMessage
	// requestCost is the least that a waiting request counts, in bytes. It holds a connection, and this limits those to 4,096.
	requestCost = maxWaitingBytes / 4096
)

// A handler is the queue of a topic, which its goroutines share.
type handler struct {
	calls    chan call
	replaced chan struct{} // closed when its topic has another handler
}

type call struct {
	message Message
	cost    int64      // bytes that it counts while it waits
	answer  chan reply // capacity 1
}

type reply struct {
	body []byte
	err  error
}

// hand queues a broadcast for its handler.
func (n *Node) hand(m Message) { n.enqueue(m, len(m.Body)) }

// enqueue queues a message for its handler, or rejects it if the queue is full.
func (n *Node) enqueue(m Message, cost int) (answer chan reply) {
	answer = make(chan reply, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	t := n.topics[m.Topic]
	if t == nil {
		answer <- reply{err: errors.New(noHandler(m.Topic))}
		return answer
	}
	class, limit := classOf(m.Topic), int64(maxWaitingBytes)
	if class == internalTraffic {
		limit /= 4
	}
	if n.queued[class].Add(int64(cost)) <= limit {
		select {
		case t.calls <- call{m, int64(cost), answer}:
			return answer
		default:
		}
	}
	n.queued[class].Add(-int64(cost))
	n.lost.Add(1)
	if n.pace.Due("lost " + m.Topic) {
		n.log(slog.LevelWarn, "handler queue is full, dropping messages; see nekton_messages_lost_total", "topic", m.Topic)
	}
	answer <- reply{err: errors.New(tooMany)}
	return answer
}

// tooMany and noHandler are the responses of a node that cannot call a handler. Other versions compare these texts.
const tooMany = "too many messages are waiting"

func noHandler(topic string) string { return fmt.Sprintf("no handler for topic %q", topic) }

// meansNotHandled reports whether a caller takes an error text as proof that no handler ran.
func meansNotHandled(topic, text string) bool {
	return text == tooMany || text == engine.ErrAnother.Error() || text == noHandler(topic)
}
