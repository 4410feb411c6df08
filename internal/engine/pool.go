package engine

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/seal"
)

// Limits on idle connections for requests. The caller of Ask limits the busy ones.
const (
	maxIdle          = 256
	maxIdlePerMember = 64
)

// A pool holds the kept connections that no request is using. The zero value is ready for use.
type pool struct {
	mu   sync.Mutex  // guards idle
	idle []*keptConn // the most recently used last
}

// take returns the most recently used connection to an endpoint, or nil. The others can then expire if fewer are needed.
func (p *pool) take(to endpoint) *keptConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(p.idle) - 1; i >= 0; i-- {
		c := p.idle[i]
		if c.to != to || c.abandoned.Load() && len(c.responses) == 0 {
			continue
		}
		p.removeLocked(i)
		reusable := true
		if c.abandoned.Load() {
			reusable = (<-c.responses).reusable
			c.abandoned.Store(false)
		}
		// The timer may be late if the process was paused.
		if reusable && time.Since(c.idleSince) < maxIdleTime && !seal.IsOutdated(c.framing) {
			return c
		}
		c.end(errRetired)
	}
	return nil
}

var errRetired = errors.New("the idle connection was closed")

// put adds a connection. Beyond a limit, it closes the least recently used one that counts toward that limit.
func (p *pool) put(c *keptConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.ctx.Err() != nil {
		return
	}
	oldest, same := 0, 0
	for i, other := range slices.Backward(p.idle) {
		if other.to == c.to {
			oldest, same = i, same+1
		}
	}
	if same >= maxIdlePerMember {
		p.removeLocked(oldest).end(errRetired)
	} else if len(p.idle) >= maxIdle {
		p.removeLocked(0).end(errRetired)
	}
	p.idle, c.idleSince = append(p.idle, c), time.Now()
	if c.expiry == nil {
		c.expiry = time.AfterFunc(maxIdleTime, func() { p.remove(c) })
	} else {
		c.expiry.Reset(maxIdleTime)
	}
}

// remove closes a connection if it is idle.
func (p *pool) remove(c *keptConn) { p.closeIf(func(other *keptConn) bool { return other == c }) }

// closeAll closes the idle connections to an endpoint.
func (p *pool) closeAll(to endpoint) { p.closeIf(func(c *keptConn) bool { return c.to == to }) }

func (p *pool) closeIf(matches func(*keptConn) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(p.idle) - 1; i >= 0; i-- {
		if matches(p.idle[i]) {
			p.removeLocked(i).end(errRetired)
		}
	}
}

func (p *pool) removeLocked(i int) *keptConn {
	c := p.idle[i]
	p.idle = slices.Delete(p.idle, i, i+1)
	c.expiry.Stop()
	return c
}
