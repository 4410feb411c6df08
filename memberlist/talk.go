package memberlist

import "time"

const (
	calm   = 10 * time.Second // after this long without a broadcast,
	seldom = 3                // poll the Delegate only once per this many intervals, since each poll wakes the process
)

// talk polls the Delegate for broadcasts every GossipInterval, until Shutdown.
func (m *Memberlist) talk() {
	interval := m.config.GossipInterval
	if m.config.Delegate == nil || interval <= 0 {
		return
	}
	timer := time.NewTimer(interval)
	defer timer.Stop()
	for spoke := time.Now(); ; {
		select {
		case <-timer.C:
		case <-m.ended:
			return
		}
		if m.engine.Talk() {
			spoke = time.Now()
		}
		if time.Since(spoke) < calm {
			timer.Reset(interval)
		} else {
			timer.Reset(seldom * interval)
		}
	}
}
