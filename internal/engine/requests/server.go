package requests

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/nekton-go/nekton/internal/logs"
)

const (
	// MaxWaitingBytes is how much memory the requests of all application topics may take while they wait.
	MaxWaitingBytes = 128 * MaxBody
	// internalWaitingBytes is the same for internal topics.
	internalWaitingBytes = MaxWaitingBytes / 4
	// requestCost is the least that a waiting request counts, in bytes. It holds a connection, and this limits those to 4,096.
	requestCost = MaxWaitingBytes / 4096
)

// A Server runs the handlers of one node. It is safe for concurrent use.
type Server struct {
	ctx      context.Context
	spawn    func(func(context.Context)) bool
	log      *slog.Logger
	pace     logs.Pace
	inboxes  Split[*inbox[*call]]
	unserved unservedLeases

	received atomic.Uint64 // requests of the application that other members have sent
	skipped  atomic.Uint64
	lost     atomic.Uint64
}

// NewServer returns the Server of a node that runs until ctx ends. Its goroutines belong to the node: spawn starts one, as attach.Go does.
func NewServer(ctx context.Context, spawn func(func(context.Context)) bool, log *slog.Logger) *Server {
	inboxes := Split[*inbox[*call]]{newInbox[*call](MaxWaitingBytes), newInbox[*call](internalWaitingBytes)}
	return &Server{ctx: ctx, spawn: spawn, log: log, inboxes: inboxes}
}

// Lost returns the number of messages that a full queue has dropped, and of the broadcasts that never arrived.
func (s *Server) Lost() uint64 { return s.lost.Load() }

// Skipped returns the number of the application's requests that were abandoned in the queue.
func (s *Server) Skipped() uint64 { return s.skipped.Load() }

// A Handler is called for the messages of one topic.
type Handler struct {
	Func        func(Message) ([]byte, error)
	Concurrency int // at least 1
}

// Register replaces the handler of a topic. Queued messages move to the new one.
//
// Calling remove ends this handler and waits for its goroutines. Unless another has replaced it, queued requests are told that the topic
// has no handler.
func (s *Server) Register(topic string, h Handler) (remove func()) {
	next, removeReader := s.inboxes.For(topic).read(s.ctx, topic)
	var running sync.WaitGroup
	for range h.Concurrency {
		running.Add(1)
		started := s.spawn(func(context.Context) {
			defer running.Done()
			s.runHandler(h, next)
		})
		if !started {
			running.Done()
		}
	}
	return func() {
		for _, c := range removeReader() {
			c.refuse(NoHandler(topic))
		}
		running.Wait()
	}
}

// runHandler handles queued messages, until the handler is replaced or removed, or the node is closed.
func (s *Server) runHandler(h Handler, next func() (*call, bool)) {
	for c, ok := next(); ok; c, ok = next() {
		if c.answer != nil {
			s.runRequest(c, h)
		} else {
			_, _ = h.Func(c.message) // a broadcast has no response
		}
	}
}

// A call is a message on its way to a handler.
type call struct {
	message Message
	answer  chan Reply // capacity 1; nil for a broadcast
	request timing     // zero for a broadcast
}

// EnqueueBroadcast queues a broadcast for its handler, or drops it if the queue is full.
func (s *Server) EnqueueBroadcast(from string, text []byte) {
	m, ok := unpack(from, text)
	if !ok {
		return
	}
	m.Context = s.ctx
	err := s.inboxes.For(m.Topic).addBroadcast(m.Topic, &call{message: m}, len(m.Topic)+len(m.Body))
	if err == errFull {
		s.noteFullQueue(m.Topic)
	}
}

func (s *Server) noteFullQueue(topic string) {
	s.lost.Add(1)
	if s.pace.Due("lost " + topic) {
		s.log.Warn("nekton: handler queue is full, dropping messages; see nekton_messages_lost_total", "topic", topic)
	}
}

// NoteLostBroadcasts counts and logs broadcasts that this node has given up on.
func (s *Server) NoteLostBroadcasts(sender string, count uint64) {
	s.lost.Add(count)
	if message := "nekton: skipped broadcasts that no member has any more; see nekton_messages_lost_total"; s.pace.Due(message) {
		s.log.Warn(message, "member", logs.Sentence(sender), "skipped", count)
	}
}
