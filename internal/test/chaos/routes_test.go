package chaos

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/shard"
)

// Routed requests that have an effect, and then pass on the error of an inner operation.

const (
	routeOnce invariant = "route-once"

	transferTopic = "transfer"
)

// A transfer is such a request. Its number determines its key, its inner operation and its transport.
type transfer struct {
	number   int
	loadedAt time.Duration // until then its key is still loading

	effects     int  // guarded by the world's lock, like isUnhandled
	isUnhandled bool // Route has said so
}

func (t *transfer) key(offset int) string { return strconv.Itoa((t.number + offset) % shardKeys) }

// usesStatus reports whether the owner's error crosses the network as a status, as it does with HTTP.
func (t *transfer) usesStatus() bool { return t.number%7 < 3 }

func (p *process) routeTransfer(group *shard.Group) {
	t := &transfer{loadedAt: p.w.now() + 20*time.Millisecond}
	p.locked(func() {
		t.number = len(p.w.transfers)
		p.w.transfers = append(p.w.transfers, t)
	})
	ctx, cancel := context.WithTimeout(p.ctx, 2*time.Second)
	defer cancel()
	err := group.Route(ctx, t.key(0), func(ctx context.Context, owner string) error {
		if owner == p.machine.name {
			return p.runTransfer(ctx, group, t)
		}
		status, err := p.Ask(ctx, owner, transferTopic, []byte(strconv.Itoa(t.number)))
		if string(status) == "421" {
			return shard.ErrNotRunning
		}
		return err
	})
	p.locked(func() {
		t.isUnhandled = err != nil && !errors.Is(err, nekton.ErrMaybeHandled)
		p.w.verify(routeOnce, !t.isUnhandled || t.effects == 0, "transfer %d has had an effect, but Route returns: %v", t.number, err)
	})
}

func (p *process) handleTransfers(group *shard.Group) {
	p.current.HandleConcurrently(transferTopic, maxMachines, func(m nekton.Message) ([]byte, error) {
		number, _ := strconv.Atoi(string(m.Body))
		var t *transfer
		p.locked(func() { t = p.w.transfers[number] })
		err := p.runTransfer(m.Context(), group, t)
		if t.usesStatus() && errors.Is(err, shard.ErrNotRunning) {
			return []byte("421"), nil
		}
		return nil, err
	})
}

func (p *process) runTransfer(ctx context.Context, group *shard.Group, t *transfer) error {
	return group.Do(ctx, t.key(0), func(ctx context.Context, _ int64) error {
		if p.w.now() < t.loadedAt {
			return shard.ErrNotRunning
		}
		p.locked(func() {
			t.effects++
			p.w.check(routeOnce, t.effects == 1, "transfer %d has its effect again on %s", t.number, p)
			p.w.verify(routeOnce, !t.isUnhandled, "transfer %d has an effect after Route has reported it as not handled", t.number)
		})
		return p.continueTransfer(ctx, group, t)
	})
}

// continueTransfer runs the inner operation, which is usually refused.
func (p *process) continueTransfer(ctx context.Context, group *shard.Group, t *transfer) error {
	credit := func(ctx context.Context, _ string) error {
		return group.Do(ctx, t.key(1), func(context.Context, int64) error { return nil })
	}
	switch t.number % 5 {
	case 0:
		return credit(ctx, p.machine.name)
	case 1:
		return group.Do(ctx, t.key(0), func(context.Context, int64) error { return shard.ErrNotRunning })
	case 2:
		_, err := p.Ask(ctx, "lost-replica", transferTopic, nil)
		return err
	case 3:
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		return group.Route(ctx, t.key(1), credit)
	}
	return nil
}
