package apitest

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/shard"
	"github.com/nekton-go/nekton/types"
)

// Each process runs slow loops over every iterator of the library. Half of them replay what they are given, and half read the node, as the
// guides do. Whenever a loop is waiting for its next item, it must have the node's view.
func TestNoLoopRestsWithAWrongView(t *testing.T) {
	testkit.SkipIfShort(t)
	histories := uint64(4)
	if os.Getenv("NEKTON_LONG") != "" {
		histories = 100
	}
	for seed := range histories {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playLoops(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

var looperNames = []string{"a", "b", "c", "d", "e"}

func playLoops(t *testing.T, rng *rand.Rand) {
	c := nektontest.NewCluster(t, func(config nekton.Config) (*looper, error) { return startLooper(t, config, rng) }, looperNames[:3]...)
	c.OnCrash = func(p *looper) { p.Kill(); _ = p.Close() }
	c.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
	time.Sleep(12 * time.Second) // the quiet period

	isReported := map[string]bool{}
	rested := map[string]int{}
	for range 60 {
		disturb(c, looperNames[rng.IntN(len(looperNames))], rng)
		for range 1 + rng.IntN(1+[]int{3, 10, 40}[rng.IntN(3)]) {
			synctest.Sleep(200 * time.Millisecond)
			for name, p := range c.Running() {
				for _, f := range p.followers {
					got, want, isAtRest := f.compare()
					if isAtRest {
						rested[f.name]++
					}
					if isAtRest && !maps.Equal(got, want) && !isReported[f.name] {
						isReported[f.name] = true
						t.Errorf("%s rests on %s with %v, want %v", f.name, name, got, want)
					}
				}
			}
		}
	}
	if len(rested) != 10 {
		t.Errorf("not every kind of loop was checked: %v", rested)
	}
}

// disturb makes one random change at a host. There are few states, so that changes often undo each other.
func disturb(c *nektontest.Cluster[*looper], name string, rng *rand.Rand) {
	p, isRunning := c.Running()[name]
	switch step := rng.IntN(14); {
	case !isRunning:
		c.Start(name)
	case step == 0:
		c.Crash(name)
	case step == 1:
		_ = p.Set("state", make([]byte, rng.IntN(100_000))) // peers have to wait for this value
		c.Terminate(name)
	case step < 4:
		time.AfterFunc(upTo(rng, 12*time.Second), c.Cut(nektontest.Link{To: name}))
	case step < 6:
		p.isSick.Store(!p.isSick.Load())
	case step < 8:
		_ = p.Delete("v") // fails only on a closed node
	case step < 11:
		value := rng.IntN(2)
		_ = p.Set("v", value)
		p.gossip.UpdateSelf("v", value)
	default:
		term := upTo(rng, 2*time.Second)
		p.tasks.Go(func() {
			_ = lease.New(p.Node).Hold(p.ctx, "leader", time.Second, func(context.Context, int64) error { time.Sleep(term); return nil })
		})
	}
}

func upTo(rng *rand.Rand, most time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(most)))
}

// A looper is a process with a node of each API, and loops over both.
type looper struct {
	*nekton.Node
	gossip    *gossip.Node
	group     *shard.Group
	isSick    atomic.Bool
	followers []*follower

	t     *testing.T
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup
}

func startLooper(t *testing.T, config nekton.Config, rng *rand.Rand) (p *looper, err error) {
	p = &looper{t: t}
	p.ctx, p.stop = context.WithCancel(context.Background())
	config.Check = func(context.Context) error {
		if p.isSick.Load() {
			return errors.New("sick")
		}
		return nil
	}
	if p.Node, err = nekton.Start(config); err != nil {
		return nil, err
	}
	if p.group, err = shard.Join(p.Node, lease.New(p.Node), shard.Config{Name: "group"}); err != nil {
		return nil, err
	}
	p.tasks.Go(func() {
		_ = p.group.Run(p.ctx, []string{"key"}, func(context.Context, string, int64) error { return nil })
	})
	if err := p.startGossip(config); err != nil {
		return nil, err
	}

	follow(p, rng, "Events", p.Events, p.readMembers, p.replayEvent)
	follow(p, rng, "Watch", p.watchValues, p.readValues, replayValue)
	follow(p, rng, "WatchLease", p.watchLeader, p.readLeader, func(v view, hint nekton.LeaseHint) { v[""] = fmt.Sprint(hint) })
	follow(p, rng, "shard.Watch", p.group.Watch, p.readPlacement, func(v view, next *shard.Placement) { v[""] = describePlacement(next) })
	follow(p, rng, "gossip.Events", p.gossip.Events, p.readGossip, p.replayGossip)
	return p, nil
}

func (p *looper) startGossip(config nekton.Config) (err error) {
	p.gossip, err = gossip.NewNode(gossip.Config{
		Name: types.NodeId(config.Name), Listen: ":9002", Network: config.Network, Logger: config.Logger,
		GossipInterval: 200 * time.Millisecond, ProbeInterval: time.Second, QuorumTimeout: 2 * time.Second,
	})
	if err != nil {
		return err
	}
	known := map[types.NodeId]types.NodeUpdate{}
	start := types.GossipStartConfiguration{Nodes: map[types.NodeId]types.GossipNodeConfiguration{}}
	for _, name := range looperNames {
		known[types.NodeId(name)] = types.NodeUpdate{Addr: name + ":9002", QuorumMember: slices.Contains(config.Voters, name)}
		start.Nodes[types.NodeId(name)] = types.GossipNodeConfiguration{KnownUrl: name + ":9002"}
	}
	p.gossip.UpdateCluster(known)
	p.tasks.Go(func() { _ = p.gossip.Start(start) }) // a node that is cut off goes on trying
	synctest.Wait()
	return nil
}

// Close ignores the errors of nodes that are cut off.
func (p *looper) Close() error {
	p.stop()
	p.group.Close()
	_ = p.Node.Close()
	_ = p.gossip.Stop(time.Second)
	p.tasks.Wait()
	return nil
}

// A view has a text for each member, and under the empty name one for the node as a whole.
type view = map[string]string

// A follower is one loop.
type follower struct {
	name    string
	replays bool
	read    func() view
	process *looper

	mu     sync.Mutex // guards what follows
	view   view
	isBusy bool
}

// follow starts slow loops over an iterator. Their bodies wait both before and after they update their view.
func follow[T any](p *looper, rng *rand.Rand, name string, items func(context.Context) iter.Seq[T], read func() view,
	replay func(view, T)) {
	for _, pause := range []time.Duration{50 * time.Millisecond, time.Second, 3 * time.Second} {
		for _, how := range []string{"replays", "reads"} {
			f := &follower{name: fmt.Sprint("a loop over ", name, " that ", how), read: read, process: p, view: view{}}
			f.replays, f.isBusy = how == "replays", true
			p.followers = append(p.followers, f)
			rng := rand.New(rand.NewPCG(rng.Uint64(), 0))
			wait := func() {
				select {
				case <-time.After(upTo(rng, pause)):
				case <-p.ctx.Done():
				}
			}
			p.tasks.Go(func() {
				wait()
				f.update(func() { f.isBusy = false })
				for item := range items(p.ctx) {
					f.update(func() { f.isBusy = true })
					wait()
					if f.replays {
						f.update(func() { replay(f.view, item) })
					} else {
						f.update(func() { f.view = read() })
					}
					wait()
					f.update(func() { f.isBusy = false })
				}
			})
		}
	}
}

func (f *follower) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// compare returns the views of the loop and of its node. A loop that replays may still list a member whose Gone event is waiting for its
// final metadata.
func (f *follower) compare() (got, want view, isAtRest bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isBusy {
		return nil, nil, false
	}
	got, want = maps.Clone(f.view), f.read()
	maps.DeleteFunc(got, func(name, _ string) bool { return f.replays && want[name] == "" && f.process.isLeaving(name) })
	return got, want, true
}

func (p *looper) isLeaving(name string) bool {
	_, isLive := p.Member(name)
	isGone := slices.ContainsFunc(p.Gone(), func(m nekton.Member) bool { return m.Name == name })
	return slices.Contains(looperNames, name) && !isLive && !isGone
}

func describeMember(m nekton.Member) string {
	value, err := nekton.Get[int](m, "v")
	return fmt.Sprintf("(%v %x %q %d %v)", m.State, m.Instance, m.Problem(), value, err == nil)
}

func (p *looper) readMembers() view {
	v := view{}
	for _, m := range p.Members() {
		v[m.Name] = describeMember(m)
	}
	if p.InMajority() {
		v[""] = "quorum"
	}
	return v
}

func (p *looper) replayEvent(v view, e nekton.Event) {
	name, text := e.Member.Name, describeMember(e.Member)
	if e.Kind == nekton.MajorityGained || e.Kind == nekton.MajorityLost {
		name, text = "", "quorum"
	}
	if isFirst := e.Kind == nekton.Joined || e.Kind == nekton.MajorityGained; isFirst != (v[name] == "") {
		p.t.Errorf("%q is out of order after %v", e, v)
	}
	v[name] = text
	if e.Kind == nekton.Gone || e.Kind == nekton.MajorityLost {
		delete(v, name)
	}
}

func (p *looper) watchValues(ctx context.Context) iter.Seq[nekton.Value[int]] {
	return nekton.Watch[int](ctx, p.Node, "v")
}

func (p *looper) readValues() view {
	v := view{}
	for _, m := range p.Members() {
		if _, err := nekton.Get[int](m, "v"); err == nil {
			v[m.Name] = describeMember(m)
		}
	}
	return v
}

func replayValue(v view, value nekton.Value[int]) {
	v[value.Member.Name] = describeMember(value.Member)
	if value.Err != nil {
		delete(v, value.Member.Name)
	}
}

func (p *looper) watchLeader(ctx context.Context) iter.Seq[nekton.LeaseHint] {
	return p.WatchLease(ctx, "leader")
}

func (p *looper) readLeader() view {
	hint, _ := p.LeaseHint("leader")
	return view{"": fmt.Sprint(hint)}
}

func describePlacement(p *shard.Placement) string { return fmt.Sprint(p.Members()) }

func (p *looper) readPlacement() view { return view{"": describePlacement(p.group.Placement())} }

func (p *looper) readGossip() view {
	v := view{}
	values := p.gossip.GetStoreKeyValue("v")
	for id, info := range p.gossip.GetLocalState() {
		v["status of "+string(id)] = info.Status.String()
		if value := values[id].Value; value != nil {
			v["value of "+string(id)] = fmt.Sprint(value)
		}
	}
	return v
}

// An event of package gossip names the keys that have changed, but does not carry their values.
func (p *looper) replayGossip(v view, e gossip.Event) {
	v["status of "+string(e.Name)] = e.Status.String()
	if !slices.Contains(e.Keys, "v") {
		return
	}
	delete(v, "value of "+string(e.Name))
	if value := p.gossip.GetStoreKeyValue("v")[e.Name].Value; value != nil {
		v["value of "+string(e.Name)] = fmt.Sprint(value)
	}
}
