package nekton

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
)

// Handle registers f for the broadcasts and requests of a topic, replacing any previous handler. The result of f is the response to
// a request, and is ignored for a broadcast. Call Handle right after [Start], because a message that arrives earlier finds no
// handler.
//
// The messages of one topic are handled one at a time, and the broadcasts of one sender in the order of sending. While f is busy,
// up to 1,000 messages are queued per topic, and up to 128 MiB or 4,096 requests for all topics together. Beyond that, broadcasts
// are dropped, and [Node.Ask] fails with [ErrBusy].
//
// A panic in f crashes the process, as in any goroutine. Handle panics if f is nil.
func (n *Node) Handle(topic string, f func(Message) (answer []byte, err error)) {
	if f == nil {
		panic("nekton: Handle called with a nil function")
	}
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
	n.spawn(func() {
		for n.ctx.Err() == nil {
			select {
			case c := <-t.calls:
				n.queued[classOf(topic)].Add(-c.cost)
				answer, err := f(c.message)
				c.answer <- reply{bytes.Clone(answer), err} // f may reuse the slice
			case <-t.replaced:
				return
			case <-n.ctx.Done():
			}
		}
	})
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

// A handler runs in a goroutine of its own.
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
