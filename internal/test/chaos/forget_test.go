package chaos

import (
	"errors"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

// Apart from keepsAsVoter, forgetting changes no invariant, even if the member only seems to have failed because of a partition.

// forgetFailed plans an operator who forgets every failed member for a while, without asking why it has failed.
func (p *planner) forgetFailed(at time.Duration) time.Duration {
	m, lasts := p.machine(), p.between(10*time.Second, time.Minute)
	for offset := time.Duration(0); offset < lasts; offset += 3 * time.Second {
		p.on(at+offset, m, (*process).forgetFailed)
	}
	return lasts
}

func (p *process) forgetFailed() {
	if p.current == nil {
		return
	}
	for _, m := range p.current.Gone() {
		if m.State != nekton.Failed {
			continue
		}
		if err := p.current.Forget(m.Name); !errors.Is(err, nekton.ErrCannotForget) {
			p.note("forgets %s: %v", m.Name, err)
			p.w.mu.Lock()
			p.w.forgotten = append(p.w.forgotten, m.Instance)
			p.w.mu.Unlock()
		}
	}
}

// keepsAsVoter reports whether a node has a forgotten process on its own voter list, which is stale. Such a node keeps the failure.
func (w *world) keepsAsVoter(p *process, m nekton.Member) bool {
	_, missing := p.current.Voters()
	return slices.Contains(w.forgotten, m.Instance) && slices.Contains(missing, m.Name)
}
