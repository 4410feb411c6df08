package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// The workload and the invariants of package shard. The methods of the world need its lock, unless they say otherwise.

const (
	sharding feature = "shards"

	oneOwner        invariant = "one-owner"
	keyTokensGrow   invariant = "key-tokens-grow"
	everyKeyIsOwned invariant = "every-key-owned"
	moveEnds        invariant = "move-ends"

	shardKeys   = 12
	unsteadyKey = shardKeys // one more, which only Serve has: it comes and goes, and fails
)

// shardTruth is what has happened to the keys.
type shardTruth struct {
	areKeysSteady bool // the faults of the application have ended

	transfers []*transfer
	keyCalls  []*keyCall
	lastCall  [unsteadyKey + 1]*keyCall

	lastLostCall time.Duration // a call ended with ErrLost
	lastDrain    time.Duration
	drains       int
}

// A keyCall is one call of the function that was passed to Serve or Run.
type keyCall struct {
	process *process
	key     int
	token   int64
	wasSafe bool // the assumptions held when it began
}

func (c *keyCall) String() string { return fmt.Sprintf("%s with token %d", c.process, c.token) }

// These seeds have both the workload and the faults that move keys, whatever the others draw. There are ten, because only about one run
// in three notices a tenure that never expires.
func TestShardGuarantees(t *testing.T) {
	testkit.SkipIfShort(t)
	skipIfSeedsAreChosen(t)
	total := newTally()
	with, without := featureList{sharding, latency, partitions, crashes}, slices.Concat(workloads(), togetherFeatures())
	without = append(without, staleConfigs, together, zoneFaults)
	for seed := range uint64(10) {
		total.add(t, simulate(t, selection{seed: seed + 1, with: with, without: without}))
	}
	for _, name := range []invariant{oneOwner, keyTokensGrow, everyKeyIsOwned} {
		if total.checked[name] == 0 {
			t.Errorf("the case of %q never occurred", name)
		}
	}
}

// reshard makes a member drain, and join again with another weight.
func (p *planner) reshard(at time.Duration) time.Duration {
	p.on(at, p.machine(), func(app *process) {
		select {
		case app.reshards <- struct{}{}:
		default:
		}
	})
	return 0
}

// startSharding runs the keys until the process ends. The voters get different values of Grace, which must not matter for safety.
func (p *process) startSharding(leases *lease.Leases) {
	if !p.w.has(sharding) {
		return
	}
	if p.w.isAgent(p.machine) {
		p.spawn(func() { _ = shard.Vote(p.ctx, p.current, leases) })
		return
	}
	p.reshards = make(chan struct{})
	config := shard.Config{Name: shard.Unnamed, Zone: fmt.Sprint(p.machine.index % 3)}
	if !p.w.has(workerCrashes) {
		config.Grace = []time.Duration{1, 2 * time.Second, 0}[(p.w.seed+uint64(p.id/4))%3]
	}
	if p.w.has(nestedRequests) {
		config.CancelRequestsAfter = cancelRequestsAfter
	}
	p.spawn(func() {
		for config.Weight = 1; p.ctx.Err() == nil; config.Weight = config.Weight%3 + 1 {
			group, err := shard.Join(p.current, leases, config)
			if errors.Is(err, shard.ErrConfig) {
				panic(err) // or the simulation would pass without shards
			}
			if err != nil {
				return // a newer process has taken its name
			}
			p.runKeys(group)
		}
	})
}

func (p *process) runKeys(group *shard.Group) {
	defer group.Close()
	p.handleTransfers(group)
	p.spawn(func() {
		if p.serves() {
			p.serveKeys(group)
		} else {
			_ = group.Run(p.ctx, numberedKeys(shardKeys), p.runKey)
		}
	})
	select {
	case <-p.reshards:
		p.note("drains, and joins the group again")
		p.locked(func() { p.w.drains++; p.w.lastDrain = p.w.now() })
		defer p.locked(func() { p.w.lastDrain = p.w.now() })
		p.callWithin(10*time.Second, "Drain", func(ctx context.Context) { _ = group.Drain(ctx) })
	case <-p.ctx.Done():
	}
}

// serves reports whether the process calls Serve. Most groups mix that with Run. The time of a failover is promised only
// with Serve, and without a Grace.
func (p *process) serves() bool { return p.w.has(workerCrashes) || (p.w.seed+uint64(p.id))%3 != 0 }

// serveKeys also runs requests, and keeps removing and adding the unsteady key.
func (p *process) serveKeys(group *shard.Group) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	p.spawn(func() {
		for round := 0; ctx.Err() == nil; round++ {
			count := shardKeys
			p.locked(func() {
				if !p.w.areKeysSteady && !p.w.watched { // a watched run has only one kind of fault
					count += round / 8 % 2
				}
			})
			_ = group.SetKeys(numberedKeys(count))
			for key := range unsteadyKey + 1 {
				p.spawn(func() { p.requestKey(group, key) })
			}
			if p.w.has(nestedRequests) && round%3 == 0 {
				p.spawn(func() { p.nestRequests(group, round/3%shardKeys) })
			}
			if p.w.has(nestedRequests) {
				p.spawn(func() { p.routeTransfer(group) })
			}
			sleep(ctx, 2*time.Second)
		}
	})
	_ = group.Serve(p.ctx, p.runKey)
}

func (p *process) runKey(ctx context.Context, name string, token int64) error {
	key, _ := strconv.Atoi(name)
	c := &keyCall{process: p, key: key, token: token}
	p.locked(func() { p.w.checkKeyStart(c) })
	defer p.locked(func() {
		p.w.keyCalls = slices.DeleteFunc(p.w.keyCalls, func(other *keyCall) bool { return other == c })
	})
	if key == unsteadyKey {
		sleep(ctx, 3*time.Second)
		return errors.New("no such table")
	}
	<-ctx.Done()
	if errors.Is(context.Cause(ctx), shard.ErrLost) {
		p.locked(func() { p.w.lastLostCall = p.w.now() })
	}
	time.Sleep(time.Duration(key) * 40 * time.Millisecond) // a member that is cut off has 500 ms to stop
	return nil
}

// requestKey: no later owner starts a key during a request.
func (p *process) requestKey(group *shard.Group, key int) {
	_ = group.Do(context.Background(), strconv.Itoa(key), func(ctx context.Context, token int64) error {
		var first *keyCall
		p.locked(func() { first = p.w.lastCall[key] })
		sleep(ctx, time.Second)
		time.Sleep(400 * time.Millisecond)
		p.locked(func() {
			last := p.w.lastCall[key]
			hasStarted := last != first && last.wasSafe
			if hasStarted && !p.killed {
				p.w.verify(oneOwner, last.token == token, "key %d has started on %s during a request on %s", key, last, p)
			}
		})
		return nil
	})
}

const cancelRequestsAfter = 3 * time.Second

// nestRequests runs a request that keeps making another for the same key, and retries that until its own context ends. Once a move has
// begun, the inner one is refused, and the move waits for the outer one.
func (p *process) nestRequests(group *shard.Group, key int) {
	const retry = 200 * time.Millisecond
	name := strconv.Itoa(key)
	_ = group.Do(context.Background(), name, func(ctx context.Context, _ int64) error {
		var waited time.Duration // for the inner request
		for sleep(ctx, retry) && waited <= cancelRequestsAfter+retry {
			if err := group.Do(ctx, name, func(context.Context, int64) error { return nil }); err != nil {
				waited += retry
			}
		}
		if waited > 0 && !p.muted.Load() {
			p.w.check(moveEnds, ctx.Err() != nil, "a request on %s has held back the move of key %d for %v", p, key, waited)
		}
		return nil
	})
}

// checkKeyStart: the tokens of a key grow. One owner counts as checked when a key has moved.
func (w *world) checkKeyStart(c *keyCall) {
	c.wasSafe = w.leasesAreSafe()
	if last := w.lastCall[c.key]; last != nil && last.wasSafe && c.wasSafe {
		isRestart := c.process.serves() && c.process == last.process && c.token == last.token
		w.check(keyTokensGrow, c.token > last.token || isRestart, "key %d starts on %s after %s", c.key, c, last)
		if last.process != c.process {
			w.count(oneOwner)
		}
	}
	w.keyCalls, w.lastCall[c.key] = append(w.keyCalls, c), c
	w.checkKeyOwners()
}

// checkKeyOwners: no key runs twice. It returns the calls by key.
func (w *world) checkKeyOwners() (running [unsteadyKey + 1]*keyCall) {
	w.keyCalls = slices.DeleteFunc(w.keyCalls, func(c *keyCall) bool { return c.process.killed })
	for _, c := range w.keyCalls {
		if other := running[c.key]; other != nil && w.leasesAreSafe() {
			w.verify(oneOwner, false, "key %d runs on %s and on %s", c.key, other, c)
		}
		running[c.key] = c
	}
	return running
}

// checkKeysRecover: after the faults, all keys run. A member whose probation ends moves some, so that is tried a few times. It takes the
// lock itself.
func (w *world) checkKeysRecover() {
	if !w.has(sharding) || w.old != nil { // voters of an old release do not count for the group
		return
	}
	idle := 0
	for try := 0; try < 4 && idle >= 0; try++ {
		time.Sleep(time.Second / 2)
		w.mu.Lock()
		running := w.checkKeyOwners()
		w.mu.Unlock()
		idle = slices.Index(running[:shardKeys], nil)
	}
	w.check(everyKeyIsOwned, idle < 0, "key %d does not run", idle)
}
