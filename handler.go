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
// request or exited.
func (m Message) Context() context.Context {
	if m.ctx == nil {
		return context.Background()
	}
	return m.ctx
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

func checkSize(topic string, body []byte, limit int) error {
	if len(topic) > 255 || len(body) > limit {
		return fmt.Errorf("%w: topic is %d bytes (limit 255), body is %d bytes (limit %d)", ErrTooLarge, len(topic), len(body), limit)
	}
	return nil
}
