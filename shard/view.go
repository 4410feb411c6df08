package shard

import (
	"context"
	"errors"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/logs"
)

// A view is what a node knows about its group at one moment. It is immutable.
type view struct {
	roster
	placement *Placement      // the roster's placement, with Member.Down filled in
	peers     map[string]peer // the live members that have joined the group, this node included
	replaced  chan struct{}   // closed when there is a later view

	// blockedSince is the time since which no roster has been acknowledged by all its sessions, so that no key could start. It is zero if
	// this roster has been.
	blockedSince time.Time

	// isStalled says that starts had already been blocked for a TTL when a roster arrived, which a single crash does not explain.
	isStalled bool
}

// Status changes are collected for the next view for batchTime, multiplied by the number of members. Every member acknowledges
// every roster, and a view for each acknowledgment would cost every node time in proportion to the square of the members.
const batchTime = 200 * time.Microsecond

// hasAcknowledged reports whether a listed session has acknowledged the roster.
func (v *view) hasAcknowledged(l listing) bool {
	p := v.peers[l.Name]
	return p.Term.Session == l.Term.Session && p.Seen == v.Number
}

// listsDeadSession reports whether the roster lists a session that is gone. No key can start until a roster omits it.
func (v *view) listsDeadSession() bool {
	return slices.ContainsFunc(v.Sessions, func(l listing) bool { return v.peers[l.Name].Term.Session != l.Term.Session })
}

// noteBlockage works out for how long starts have been blocked, given the previous view.
func (v *view) noteBlockage(old *view) {
	isBlocked := slices.ContainsFunc(v.Sessions, func(l listing) bool { return !v.hasAcknowledged(l) })
	if !isBlocked {
		return
	}
	v.blockedSince = old.blockedSince
	if v.blockedSince.IsZero() {
		v.blockedSince = time.Now()
	}
	v.isStalled = old.isStalled
	if v.Number != old.Number && time.Since(v.blockedSince) >= ttl {
		v.isStalled = true
	}
}

type peer struct {
	status
	problem   string // the error of the member's Check, or empty
	isSuspect bool
}

// views yields the current view and then each later one, until ctx or the group ends. A slow loop skips some.
func (g *Group) views(ctx context.Context) iter.Seq[*view] {
	return func(yield func(*view) bool) {
		for ctx.Err() == nil && g.ctx.Err() == nil {
			v := g.view.Load()
			if !yield(v) {
				return
			}
			select {
			case <-v.replaced:
			case <-ctx.Done():
			case <-g.ctx.Done():
			}
		}
	}
}

// follow keeps the view up to date with the members' metadata.
func (g *Group) follow() {
	defer g.cancel()
	isReported := map[string]bool{} // by member, while its metadata is invalid
	for e := range attach.PromptEvents[nekton.Event](g.ctx, g.node.AttachPoint()) {
		err := errors.Join(g.readStatus(e), g.readRoster(e))
		if err == nil {
			delete(isReported, e.Member.Name)
		} else if !isReported[e.Member.Name] {
			isReported[e.Member.Name] = true
			g.log.Warn("nekton: ignoring invalid shard metadata", "member", e.Member.Name, "error", err)
		}
	}
}

// read decodes one of the group's values. A member that is gone has none.
func read[T any](g *Group, e nekton.Event, kind string) (value T, ok bool, err error) {
	value, err = nekton.Get[T](e.Member, g.config.key(kind))
	if e.Kind == nekton.Gone || errors.Is(err, nekton.ErrNoValue) {
		return value, false, nil
	}
	return value, err == nil, err
}

func (g *Group) readStatus(e nekton.Event) error {
	name := e.Member.Name
	s, ok, err := read[status](g, e, "status")
	if ok {
		err = Member{Name: name, Zone: s.Zone, Weight: s.Weight}.validate()
		ok = err == nil
	}
	p := peer{status: s, problem: e.Member.Problem(), isSuspect: e.Member.State != nekton.Alive}
	g.mu.Lock()
	defer g.mu.Unlock()
	old, wasKnown := g.peers[name]
	isUnchanged := wasKnown && reflect.DeepEqual(old, p)
	switch {
	case ok && !isUnchanged:
		g.peers[name] = p
	case !ok && wasKnown:
		delete(g.peers, name)
	default:
		return err
	}
	signal(g.peersChanged)
	return err
}

// refreshViews installs one view for each batch of changes that readStatus has made.
func (g *Group) refreshViews() {
	for {
		select {
		case <-g.peersChanged:
		case <-g.ctx.Done():
			return
		}
		pause(g.ctx, time.Duration(len(g.view.Load().peers))*batchTime)
		g.mu.Lock()
		v := g.view.Load()
		g.replaceLocked(v.roster, v.placement)
		g.mu.Unlock()
	}
}

func (g *Group) readRoster(e nekton.Event) error {
	r, ok, err := read[roster](g, e, "roster")
	isOld := r.Number > 0 && r.Number <= g.view.Load().Number
	switch {
	case !ok || isOld:
		return err
	case !g.isVoter(e.Member.Name):
		return errors.New("it publishes a roster, but is not a voter of this node")
	}
	return g.adopt(r)
}

func (g *Group) isVoter(name string) bool { return slices.Contains(g.node.VoterList().Names, name) }

// adopt makes a roster the current one, unless the current one has the same or a higher number. Every voter publishes it, so that it
// outlasts its issuer.
func (g *Group) adopt(r roster) error {
	p, err := r.placement()
	if err != nil {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.view.Load()
	if r.Number <= old.Number {
		return nil
	}
	if g.isVoter(g.node.Name()) {
		g.set("roster", r)
	}
	g.replaceLocked(r, p)
	for _, name := range slices.Sorted(maps.Keys(r.Excluded)) {
		isHistory := old.Number == 0 && name != g.node.Name() // the exclusion happened before this member joined
		if old.Excluded[name] == "" && !isHistory {
			g.log.Warn("nekton: shard member excluded", "member", name, "reason", r.Excluded[name])
		}
	}
	if !slices.Equal(old.Members, r.Members) {
		g.log.Info("nekton: shard placement changed", "members", len(r.Members), "reason", describeChange(old.roster, r))
	}
	return nil
}

// replaceLocked installs the next view. The placement stays the same pointer while nothing in it changes.
func (g *Group) replaceLocked(r roster, p *Placement) {
	peers := maps.Clone(g.peers)
	old := g.view.Load()
	next := *p
	next.members = p.Members()
	isListed := map[term]bool{}
	for _, l := range r.Sessions {
		isListed[l.Term] = true
	}
	for i, m := range next.members {
		p := peers[m.Name]
		isAdmitted := p.Term.Tenure != 0 && isListed[p.Term]
		next.members[i].Down = !isAdmitted || p.isSuspect
	}
	p = &next
	if slices.Equal(next.members, old.placement.members) {
		p = old.placement
	}
	v := &view{roster: r, placement: p, peers: peers, replaced: make(chan struct{})}
	v.noteBlockage(old)
	g.view.Store(v)
	close(old.replaced)
}

// describeChange says how the members of two rosters differ, as in "d added, a excluded".
func describeChange(old, next roster) string {
	var changes []string
	for _, m := range next.Members {
		if !slices.Contains(old.Members, m) {
			changes = append(changes, m.Name+" added") // or given another zone or weight
		}
	}
	for _, m := range old.Members {
		if next.Excluded[m.Name] != "" {
			changes = append(changes, m.Name+" excluded")
		} else if _, stays := slices.BinarySearchFunc(next.Members, m, byName); !stays {
			changes = append(changes, m.Name+" drained or stopped")
		}
	}
	return logs.Cut(strings.Join(changes, ", "), 200)
}
