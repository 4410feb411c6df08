package engine

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// An output is what the node wants done after one input, and the memory to do it in.
type output struct {
	ready   swim.Ready
	message []byte
	buffers seal.Buffers
}

func (e *Engine) output() *output {
	if out, ok := e.outputs.Get().(*output); ok {
		return out
	}
	return new(output)
}

// Do runs f with the node locked. If the engine is not closed, it then does what follows.
func (e *Engine) Do(f func(now time.Duration, n *node.Node)) {
	out := e.output()
	defer e.outputs.Put(out)
	e.mu.Lock()
	now := time.Since(e.began)
	f(now, e.node)
	closed := e.closed
	if !closed {
		e.collect(now, out)
	}
	e.mu.Unlock()
	if !closed {
		e.carryOut(out)
	}
}

// Read runs f with the lock held. f must not change the node.
func (e *Engine) Read(f func(now time.Duration, n *node.Node)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f(time.Since(e.began), e.node)
}

// input is like Do, but does nothing if the engine is closed.
func (e *Engine) input(f func(now time.Duration, n *node.Node)) {
	e.Do(func(now time.Duration, n *node.Node) {
		if !e.closed {
			f(now, n)
		}
	})
}

// collect takes what the node wants done. It is called with the lock held, after every input.
func (e *Engine) collect(now time.Duration, out *output) {
	e.node.Waiting(e.filled.Load())
	e.node.SetEncrypted(e.cfg.Layer.Private())
	e.events = e.node.Ready(now, &out.ready, e.events[:0])
	e.updateJoining()
	for i := range e.events {
		e.noteEvent(&e.events[i])
	}
	if len(e.events) > 0 {
		e.cfg.Follow(now, e.node, e.events)
		clear(e.events)
	}
	if e.moved != nil {
		close(e.moved)
		e.moved = nil
	}
	if out.ready.Next != e.wake {
		e.wake = out.ready.Next
		e.timer.Reset(max(0, e.wake-now))
	}
}

// noteEvent passes an event to the engine's own observers.
func (e *Engine) noteEvent(event *node.Event) {
	if e.cfg.Inspector != nil {
		e.cfg.Inspector.NoteEvent(e.node, event)
	}
	switch event.Kind {
	case node.Changed:
		e.noteAccusation(&event.Change)
	case node.Pinged:
		e.notePingResult(event.Ping)
	}
}

// carryOut does what the node wants done. It is called without the lock.
func (e *Engine) carryOut(out *output) {
	// The program adds messages to one round at a time. Otherwise, if writing takes longer than the pause
	// between rounds, they would go to the first members of many rounds, and some members might get none.
	adds := e.cfg.Fill != nil && slices.ContainsFunc(out.ready.Packets, ofRound) && e.adding.TryLock()
	if adds {
		defer e.adding.Unlock()
	}
	round := time.Duration(0)
	for i := range out.ready.Packets {
		p, after := &out.ready.Packets[i], time.Duration(0)
		if e.addMessages(p, adds); ofRound(*p) {
			after, round = round, round+spread
		}
		e.post(p, out, after)
	}
	for i := range out.ready.Dials {
		e.dial(out.ready.Dials[i])
	}
}

// Until waits until something holds of the node, or ctx ends, or the engine is closed.
func (e *Engine) Until(ctx context.Context, holds func(n *node.Node) bool) error {
	for {
		e.mu.Lock()
		if e.closed {
			e.mu.Unlock()
			return net.ErrClosed
		}
		done := holds(e.node)
		if e.moved == nil {
			e.moved = make(chan struct{})
		}
		moved := e.moved
		e.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// tick wakes the node.
func (e *Engine) tick() {
	e.mu.Lock()
	closed := e.closed
	if !closed {
		e.group.Add(1)
	}
	e.lateness.noteWaking(time.Since(e.began), e.wake)
	e.wake = member.Never
	e.mu.Unlock()
	if !closed {
		defer e.group.Done()
		e.Do(func(now time.Duration, n *node.Node) { n.Tick(now, time.Duration(time.Now().UnixNano())) })
		e.checkSystem()
	}
}
