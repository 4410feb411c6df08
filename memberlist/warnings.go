package memberlist

import (
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// warn logs each ongoing problem once a minute, until Shutdown.
func (m *Memberlist) warn() {
	w := new(warnings)
	m.every(5*time.Second, func() { m.look(w) })
}

// warnings tracks which warnings have been logged.
type warnings struct {
	logs.Pace
	full int // updates rejected by the member limit, as of the last warning
}

func (m *Memberlist) look(w *warnings) {
	m.mu.Lock()
	apart, full, view := m.core.Apart() && !m.left.Load(), m.core.Stats().Full, m.core.View()
	at, listed := view.Self().Addr, view.Live()
	m.mu.Unlock()
	if apart && w.Due("apart") {
		m.log.Warn("peers respond but cannot reach this node, so they do not list it; check Config.AdvertiseAddr", "addr", at)
	}
	if full > w.full && w.Due("full") {
		w.full = full
		m.log.Warn("member limit reached; ignoring additional members", "listed", listed)
	}
}
