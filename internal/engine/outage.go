package engine

import (
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// A member that accepts no TCP connections but acks probes stays alive, so only its callers can tell. A dial also fails while a member
// crashes or is partitioned. The warning therefore needs two failed dials some time apart, each followed by a path test in which only
// TCP fails, and no successful dial in between.

const (
	// outageAfter is how long dials must have failed. A proxy or firewall may reject them for three seconds while it restarts.
	outageAfter = 5 * time.Second
	// forgetOutageAfter is how long a failed dial counts as evidence.
	forgetOutageAfter = time.Minute
)

// outages tracks the endpoints whose latest dial has failed. The zero value is ready for use.
type outages struct {
	mu sync.Mutex // guards of, and its values
	of map[endpoint]*outage
}

type outage struct {
	failed   time.Time // the latest dial
	tested   time.Time // the latest path test
	onlyUDP  bool      // its result
	reported bool
}

// noteDialFailure logs an outage once it is certain. It may block for a path test.
func (e *Engine) noteDialFailure(to endpoint, began time.Time, err error) {
	if transport.IsExhausted(err) || e.life.Err() != nil || e.cfg.Inspector == nil {
		return
	}
	o, isDue := e.pool.outages.extend(to, began)
	if !isDue {
		return
	}
	target := member.Claim{Name: to.name, Addr: to.addr, Stamp: member.Stamp{Life: to.life}}
	path, connected := e.cfg.Inspector.TestPath(e.life, &member.Member{Claim: target})
	onlyUDP := path == report.NoStreams && !connected
	const message = "nekton: member responds over UDP but accepts no TCP connections, so requests to it fail; check its firewall"
	e.pool.outages.mu.Lock()
	isReported := o.onlyUDP && onlyUDP && e.pool.outages.of[to] == o && e.pace.Due(message)
	o.onlyUDP, o.reported = onlyUDP, isReported
	e.pool.outages.mu.Unlock()
	if !isReported {
		return
	}
	if errors.Is(err, errRetired) { // the pool has given up on the dial
		err = ErrNoAnswer
	}
	e.cfg.Logger.Warn(message, "member", to.name, "addr", to.addr, "error", err)
}

// extend notes a failed dial, and reports whether a path test is due.
func (s *outages) extend(to endpoint, began time.Time) (o *outage, isDue bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(s.of, func(_ endpoint, o *outage) bool { return now.Sub(o.failed) > forgetOutageAfter })
	if s.of == nil {
		s.of = map[endpoint]*outage{}
	}
	if s.of[to] == nil {
		s.of[to] = new(outage)
	}
	o = s.of[to]
	o.failed = now
	if o.reported || began.Sub(o.tested) < outageAfter {
		return o, false
	}
	o.tested = now
	return o, true
}

// end notes a successful dial.
func (s *outages) end(to endpoint) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.of, to)
}
