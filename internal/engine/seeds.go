package engine

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Seeds are where others may be: host names, the addresses behind them, and the result of trying
// each address. Their methods may be called concurrently.
type Seeds struct {
	names  func(context.Context) ([]string, error)
	lookUp func(ctx context.Context, name string) ([]netip.AddrPort, error)

	group sync.WaitGroup // of look-ups

	mu       sync.Mutex        // guards what follows
	places   map[string]*place // by name
	answered chan struct{}     // nil, or closed when a look-up ends
	looked   time.Time
	addrs    []netip.AddrPort
	bad      error                    // why some names have no address
	tried    map[netip.AddrPort]error // nil: another node has answered; ErrSelf: this one
	met      bool                     // another node was met, there or elsewhere
}

// A place is what stands behind a name.
type place struct {
	addrs []netip.AddrPort
	err   error
	asked bool // a look-up is under way
}

// NewSeeds returns seeds. Names lists the names, and lookUp returns the addresses of one of them.
func NewSeeds(names func(context.Context) ([]string, error), lookUp func(context.Context, string) ([]netip.AddrPort, error)) *Seeds {
	return &Seeds{names: names, lookUp: lookUp, tried: map[netip.AddrPort]error{}}
}

const (
	lookAgain     = 30 * time.Second // how old the addresses behind names may be
	lookUpTimeout = 10 * time.Second // how long it may take to list the names, and then how long to wait for addresses
	grace         = time.Second      // how long to wait for further addresses when there is one
	// longest is how long a look-up may take. The system asks three name servers twice, for five seconds each time, and for
	// each domain of its search list.
	longest = 5 * time.Minute
)

// Find returns the addresses at which others may be, without our own, self. Another one may have led to us, and lead
// to others later, as that of a service does. Names are looked up each time while the node is alone or a name has no
// address, and otherwise from time to time.
func (s *Seeds) Find(ctx context.Context, self netip.AddrPort, alone bool) []netip.AddrPort {
	s.mu.Lock()
	s.tried[self] = ErrSelf
	due := alone || s.bad != nil || time.Since(s.looked) >= lookAgain
	s.mu.Unlock()
	if due {
		s.look(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.addrs), func(at netip.AddrPort) bool { return at == self })
}

// look lists the names, and looks them up. It waits for all answers, but not for long if there is an address to try. A
// look-up that takes longer goes on, and the last addresses of its name count meanwhile.
func (s *Seeds) look(ctx context.Context) {
	listing, cancel := context.WithTimeout(ctx, lookUpTimeout)
	names, bad := s.names(listing)
	cancel()
	s.mu.Lock()
	if ctx.Err() != nil { // Wait may have begun
		s.mu.Unlock()
		return
	}
	places := map[string]*place{}
	for _, name := range names {
		p := s.places[name]
		if p == nil {
			p = &place{err: fmt.Errorf("%s: DNS lookup still in progress", name)}
		}
		if places[name] = p; !p.asked {
			p.asked = true
			s.group.Add(1)
			go func() { defer s.group.Done(); s.ask(ctx, name, p) }()
		}
	}
	s.places = places
	s.mu.Unlock()
	s.wait(ctx, places)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addrs = nil
	for _, name := range names {
		s.addrs = append(s.addrs, places[name].addrs...)
		bad = join(bad, places[name].err)
	}
	slices.SortFunc(s.addrs, netip.AddrPort.Compare)
	s.addrs, s.bad, s.looked = slices.Compact(s.addrs), bad, time.Now()
	maps.DeleteFunc(s.tried, func(at netip.AddrPort, _ error) bool { return !slices.Contains(s.addrs, at) })
}

// wait waits for look-ups that are under way.
func (s *Seeds) wait(ctx context.Context, places map[string]*place) {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	var enough <-chan time.Time
	for {
		s.mu.Lock()
		asked, found := false, false
		for _, p := range places {
			asked, found = asked || p.asked, found || len(p.addrs) > 0
		}
		if s.answered == nil {
			s.answered = make(chan struct{})
		}
		answered := s.answered
		s.mu.Unlock()
		if found && enough == nil {
			enough = time.After(grace)
		}
		if !asked {
			return
		}
		select {
		case <-answered:
		case <-enough:
			return
		case <-ctx.Done():
			return
		}
	}
}

// ask looks a name up.
func (s *Seeds) ask(ctx context.Context, name string, p *place) {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	addrs, err := s.lookUp(ctx, name)
	s.mu.Lock()
	defer s.mu.Unlock()
	p.asked, p.err = false, err
	if !isSilence(err) { // else the last addresses are still the best
		p.addrs = addrs
	}
	if s.answered != nil {
		close(s.answered)
		s.answered = nil
	}
}

// isSilence reports whether no name server has answered.
func isSilence(err error) bool {
	var silence interface{ Timeout() bool }
	return errors.As(err, &silence) && silence.Timeout()
}

// Wait waits for look-ups that are under way. They end with the context of Find, and after that none begins.
func (s *Seeds) Wait() {
	s.mu.Lock() // until look has begun all that it will
	group := &s.group
	s.mu.Unlock()
	group.Wait()
}

// Tried notes the result of looking for others at an address, see Config.Tried.
func (s *Seeds) Tried(at netip.AddrPort, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.met = s.met || err == nil
	if slices.Contains(s.addrs, at) { // the node also tries addresses that are not seeds
		s.tried[at] = err
	}
}

// An Outcome sums up the results of looking for others.
type Outcome struct {
	Open   bool  // an address was not tried yet
	Met    bool  // tables were compared with another node
	Self   bool  // an address is our own
	Others bool  // an address is not our own
	Err    error // what went wrong there, and with names
}

// Outcome sums up the results up to now.
func (s *Seeds) Outcome() Outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := Outcome{Open: s.looked.IsZero(), Met: s.met, Err: s.bad}
	if o.Open {
		o.Err = errLookingUp
	}
	for _, at := range s.addrs {
		err, tried := s.tried[at]
		if errors.Is(err, ErrSelf) {
			o.Self = true
			continue
		}
		o.Others = true
		var dial *net.OpError
		switch {
		case !tried:
			o.Open, err = true, errNoAnswerYet
		case err == nil:
			continue
		case errors.As(err, &dial):
			err = dial.Err // the whole would name the address again
		}
		o.Err = join(o.Err, fmt.Errorf("%v: %w", at, err))
	}
	return o
}

var (
	errNoAnswerYet = errors.New("no response yet")
	errLookingUp   = errors.New("still resolving the seed addresses")
)

// join is errors.Join on one line.
func join(a, b error) error {
	if a == nil || b == nil {
		return errors.Join(a, b)
	}
	return fmt.Errorf("%w; %w", a, b)
}
