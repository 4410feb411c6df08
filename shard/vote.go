package shard

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/lease"
)

// MaxGroups is the highest number of groups that [Vote] serves at a time.
const MaxGroups = 64

// warnEvery is how often Vote repeats its warning about the groups that it refuses.
const warnEvery = time.Minute

// Vote makes a node a voter of all groups that other members have joined, without being told their names. It is for a process that only
// votes, such as nekton agent, which must not call [Join] as well. It does nothing while the node is not a voter.
//
// The first keys of a group start [lease.MaxTerm] after its first member has joined. Groups beyond [MaxGroups] are refused, which the
// node logs and reports. A group without members is dropped after ten minutes, or when another needs its place.
//
// Vote returns nil when ctx has ended. Otherwise the error wraps [net.ErrClosed] if the node is closed, or [ErrConfig].
func Vote(ctx context.Context, node *nekton.Node, leases *lease.Leases) error {
	if node == nil || leases == nil {
		return fmt.Errorf("shard: vote: %w: the node or its Leases is nil", ErrConfig)
	}
	v := &voter{
		node:    node,
		leases:  leases,
		seats:   map[string]*seat{},
		refused: map[string]*refusedGroup{},
		changed: make(chan struct{}, 1),
		joined:  map[string]map[string]bool{},
		rosters: map[string]heardRoster{},
	}
	voting, stop := context.WithCancel(ctx)
	var tasks sync.WaitGroup
	tasks.Go(func() { v.run(voting) })
	for e := range node.Events(ctx) {
		v.note(e)
	}
	stop()
	tasks.Wait()
	v.leave(func(*seat) bool { return true })
	v.reportRefused(nil)
	if ctx.Err() == nil {
		return fmt.Errorf("shard: vote: %w", net.ErrClosed)
	}
	return nil
}

// A voter is the state of Vote. Each group that it joins gets a new registry, so rule V2 covers the check-ins that it has forgotten.
type voter struct {
	node    *nekton.Node
	leases  *lease.Leases
	pace    logs.Pace
	seats   map[string]*seat         // by group
	refused map[string]*refusedGroup // by group; at most MaxGroups, which bounds the node's reports
	changed chan struct{}            // a member has joined or left a group; capacity 1

	mu      sync.Mutex                 // guards what follows
	joined  map[string]map[string]bool // the groups that each live member has joined with Join
	rosters map[string]heardRoster     // by group
}

// A seat is a group that Vote has joined.
type seat struct {
	group       *Group
	unusedSince time.Time // zero while the group has members
}

// A heardRoster is the latest roster that a node has seen while it was not a voter. If the node replaces the voters, its first roster has
// to follow from theirs, or it would admit every tenure anew, and all calls would end.
type heardRoster struct {
	roster
	at time.Time
}

// note handles an event of a member. It decodes only the metadata of package shard.
func (v *voter) note(e nekton.Event) {
	if e.Kind == nekton.Gone {
		v.forgetMember(e.Member.Name)
		return
	}
	for key := range attach.ChangedKeys(v.node.AttachPoint(), e) {
		if group, isStatus := strings.CutPrefix(key, Config{}.key("status")); isStatus {
			v.noteStatus(e.Member, group)
		}
		if group, isRoster := strings.CutPrefix(key, Config{}.key("roster")); isRoster {
			v.noteRoster(e.Member, group)
		}
	}
}

func (v *voter) forgetMember(name string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if len(v.joined[name]) > 0 {
		signal(v.changed)
	}
	delete(v.joined, name)
}

func (v *voter) noteStatus(m nekton.Member, group string) {
	s, err := nekton.Get[status](m, Config{Name: group}.key("status"))
	hasJoined := err == nil && !s.Automatic
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case hasJoined == v.joined[m.Name][group]:
		return
	case !hasJoined:
		delete(v.joined[m.Name], group)
	case v.joined[m.Name] == nil:
		v.joined[m.Name] = map[string]bool{group: true}
	default:
		v.joined[m.Name][group] = true
	}
	signal(v.changed)
}

func (v *voter) noteRoster(m nekton.Member, group string) {
	voters := v.node.VoterList().Names
	if slices.Contains(voters, v.node.Name()) || !slices.Contains(voters, m.Name) {
		return
	}
	r, err := nekton.Get[roster](m, Config{Name: group}.key("roster"))
	v.mu.Lock()
	defer v.mu.Unlock()
	if err == nil && r.Number > v.rosters[group].Number {
		v.rosters[group] = heardRoster{roster: r, at: time.Now()}
	}
}

// run reconciles whenever the groups in use or the voters change.
func (v *voter) run(ctx context.Context) {
	for ctx.Err() == nil {
		newVoters := attach.NewVoters(v.node.AttachPoint())
		v.reconcile()
		select {
		case <-v.changed:
			pause(ctx, gatherTime) // groups that appear together are joined in order
		case <-newVoters:
		case <-time.After(v.untilDue()):
		case <-ctx.Done():
		}
	}
}

// untilDue returns the time until the next warning, or until a group has been without members for long enough.
func (v *voter) untilDue() time.Duration {
	wait := warnEvery
	for _, s := range v.seats {
		if !s.unusedSince.IsZero() {
			wait = min(wait, forgetAfter-time.Since(s.unusedSince))
		}
	}
	return wait
}

// groupsInUse returns the names of the groups that have members. They are sorted, so that voters with too many groups choose the same ones.
// It also forgets the old rosters of unused groups.
func (v *voter) groupsInUse() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	isUsed := map[string]bool{}
	for _, joined := range v.joined {
		maps.Copy(isUsed, joined)
	}
	maps.DeleteFunc(v.rosters, func(group string, r heardRoster) bool { return !isUsed[group] && time.Since(r.at) >= forgetAfter })
	return slices.Sorted(maps.Keys(isUsed))
}

// reconcile joins the groups that are in use, and leaves the others.
func (v *voter) reconcile() {
	inUse := v.groupsInUse()
	for name, s := range v.seats {
		if _, isUsed := slices.BinarySearch(inUse, name); isUsed {
			s.unusedSince = time.Time{}
		} else if s.unusedSince.IsZero() {
			s.unusedSince = time.Now()
		}
	}
	missing := slices.DeleteFunc(inUse, func(name string) bool { return v.seats[name] != nil })
	needsRoom := len(v.seats)+len(missing) > MaxGroups
	v.leave(func(s *seat) bool {
		return !s.unusedSince.IsZero() && (needsRoom || time.Since(s.unusedSince) >= forgetAfter)
	})
	if !slices.Contains(v.node.VoterList().Names, v.node.Name()) {
		missing = nil
	}
	room := min(MaxGroups-len(v.seats), len(missing))
	v.reportRefused(missing[room:])
	for _, name := range missing {
		err := v.join(name)
		if err != nil && v.pace.Due("refused") {
			v.node.Logger().Warn("nekton: cannot vote for a shard group", "group", name, "error", err)
		}
	}
}

// reportRefused replaces the groups that the node reports as refused. The names are sorted.
func (v *voter) reportRefused(names []string) {
	names = names[:min(len(names), MaxGroups)]
	list := attach.Groups(v.node.AttachPoint())
	for name, r := range v.refused {
		if _, stays := slices.BinarySearch(names, name); !stays {
			list.Remove(r)
			delete(v.refused, name)
		}
	}
	for _, name := range names {
		if v.refused[name] == nil {
			v.refused[name] = &refusedGroup{node: v.node, name: name, since: time.Now()}
			list.Add(v.refused[name])
		}
	}
}

func (v *voter) join(name string) error {
	if len(v.seats) >= MaxGroups {
		return fmt.Errorf("%w; use fewer groups, or voters that call Join", errTooManyGroups)
	}
	g, err := newGroup(v.node, v.leases, Config{Name: name}, true)
	if err != nil {
		return err
	}
	v.seats[name] = &seat{group: g}
	if r, ok := v.takeRoster(name); ok {
		_ = g.adopt(r) // if the roster is invalid, the group logs that when it reads the voter's metadata
	}
	return nil
}

func (v *voter) takeRoster(group string) (roster, bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	r, ok := v.rosters[group]
	delete(v.rosters, group)
	return r.roster, ok
}

// leave closes some groups, all at once because each may have to release a lease.
func (v *voter) leave(shouldLeave func(*seat) bool) {
	var closing sync.WaitGroup
	for name, s := range v.seats {
		if shouldLeave(s) {
			closing.Go(s.group.Close)
			delete(v.seats, name)
		}
	}
	closing.Wait()
}
