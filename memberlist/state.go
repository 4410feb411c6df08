package memberlist

import "sync/atomic"

// stateCalls exchanges the Delegate's state in push-pulls.
type stateCalls struct {
	m *Memberlist

	// turn has capacity 1, and is filled during a call. The push-pulls of one Join share it, because memberlist runs them in sequence, and
	// many delegates have no lock against their own Join. It is nil for other push-pulls, whose calls may overlap.
	turn chan struct{}
}

// state returns the Delegate's state for a push-pull.
func (s stateCalls) state(join bool) (state []byte) {
	m := s.m
	m.adoptSetup()
	d := m.config.Delegate
	if d == nil {
		return nil
	}
	s.inTurn("LocalState", func() { state = d.LocalState(join) })
	if len(state) > maxOnStream {
		m.log.Error("state from Delegate.LocalState is too large; peers will reject it", "bytes", len(state), "limit", maxOnStream)
	}
	return state
}

// sharedState returns a function like state that calls the Delegate only once. A push-pull needs the state before it dials, so each dead
// address of a Join would otherwise cost a call.
func (s stateCalls) sharedState() func(join bool) []byte {
	var isAsked atomic.Bool
	var state []byte
	ready := make(chan struct{})
	return func(join bool) []byte {
		wasAsked := isAsked.Swap(true)
		if !wasAsked {
			state = s.state(join)
			close(ready)
		}
		<-ready
		return state
	}
}

// merge passes a peer's state to the Delegate, after the membership events and earlier messages. On a join, only the events come
// first: the application may not want old messages, and serf recognizes them from the state.
func (s stateCalls) merge(state []byte, join bool) {
	m := s.m
	d := m.config.Delegate
	if d == nil {
		return
	}
	if join {
		m.calls.wait()
	} else {
		m.calls.settle()
	}
	s.inTurn("MergeRemoteState", func() { d.MergeRemoteState(state, join) })
	m.met()
}

// inTurn makes a call when it is its turn, unless Shutdown comes first.
func (s stateCalls) inTurn(method string, call func()) {
	if s.turn != nil {
		select {
		case s.turn <- struct{}{}:
			defer func() { <-s.turn }()
		case <-s.m.ended:
			return
		}
	}
	defer s.m.running.end(s.m.running.begin(method))
	call()
}
