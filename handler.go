package nekton

import (
	"context"
	"errors"
	"fmt"
)

// A Message is a broadcast or a request, sent with [Node.Broadcast] or [Node.Ask]. Without [Config.Keys], any host can forge the
// sender.
type Message struct {
	From  string // the sender's name; quoted or truncated if it is not a valid name
	Topic string
	Body  []byte

	ctx context.Context
}

// Context returns the context of the message, which is never nil. It ends when the node is closed, which [Node.Close] delays by up to a
// second for running requests.
//
// The context of a request has the caller's deadline, and also ends when the handler returns, or shortly after the caller has canceled the
// request or exited. A request carries its remaining time, so clocks need not agree. To cancel a request, the caller closes its connection,
// which the receiver notices after about 250 ms.
func (m Message) Context() context.Context {
	if m.ctx == nil {
		return context.Background()
	}
	return m.ctx
}

// A Handler is an entry of [Config.Handlers].
//
// Its requests start in order of arrival for as long as they are answered in time, however much their durations differ. Once responses are
// late because their requests have waited, a request that is unlikely to meet its deadline lets later ones pass. An overloaded handler
// therefore works on requests that can still be answered, and the rest time out.
//
// The node judges a request only by those of the same topic with a similar timeout. So to protect quick requests from slow ones that are
// late, give them another topic, or a timeout that differs by more than a factor of two. Leases and shard groups have queues of their own.
//
// Under overload, responses arrive close to their deadline, and the backlog lasts for as long as its callers wait. If callers cancel their
// requests instead of setting deadlines, the handler recovers as well, but its work during the overload is mostly wasted.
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

func checkSize(topic string, body []byte, limit int) error {
	if len(topic) > maxTopic || len(body) > limit {
		return fmt.Errorf("%w: topic is %d bytes (limit %d), body is %d bytes (limit %d)", ErrTooLarge, len(topic), maxTopic, len(body), limit)
	}
	return nil
}
