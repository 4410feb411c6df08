package engine

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/swim/probe"
)

// ErrNoAnswer means that no node of that name acked a ping.
var ErrNoAnswer = errors.New("no response")

// Ping returns the round-trip time to the named node, at the first of some addresses that responds. It tries them all at once.
func (e *Engine) Ping(ctx context.Context, name string, addrs ...netip.AddrPort) (time.Duration, error) {
	answers := make(chan probe.Result, len(addrs))
	began := time.Now()
	e.input(func(now time.Duration, n *node.Node) {
		for _, addr := range addrs {
			to := probe.Peer{Name: name, Addr: addr}
			n.Ping(now, to)
			e.pings[to] = append(e.pings[to], answers)
		}
	})

	for range addrs {
		select {
		case result := <-answers:
			switch {
			case !result.Alive:
				continue
			case result.Took > 0:
				return result.Took, nil
			}
			return max(1, time.Since(began)), nil // the ack was not for the first ping
		case <-e.ctx.Done():
			return 0, net.ErrClosed
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
	return 0, ErrNoAnswer
}

// notePingResult wakes the callers of Ping that wait for a result. It is called with the lock held.
func (e *Engine) notePingResult(result *probe.Result) {
	to := probe.Peer{Name: result.Member.Name, Addr: result.Member.Addr}
	for _, answer := range e.pings[to] {
		answer <- *result
	}
	delete(e.pings, to)
}
