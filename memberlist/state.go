package memberlist

// state returns the Delegate's state for a push-pull.
func (m *Memberlist) state(join bool) []byte {
	m.adoptSetup()
	d := m.config.Delegate
	if d == nil {
		return nil
	}
	state := d.LocalState(join)
	if len(state) > maxOnStream {
		m.log.Error("state from Delegate.LocalState is too large; peers will reject it", "bytes", len(state), "limit", maxOnStream)
	}
	return state
}

// mergeState passes a peer's state to the Delegate, after the membership events and earlier messages. On a join, only the events come
// first: the application may not want old messages, and serf recognizes them from the state.
func (m *Memberlist) mergeState(state []byte, join bool) {
	d := m.config.Delegate
	if d == nil {
		return
	}
	if join {
		m.calls.wait()
	} else {
		m.calls.settle()
	}
	d.MergeRemoteState(state, join)
	m.met()
}
