package swim

import (
	"cmp"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/dialect"
	"github.com/nekton-go/nekton/swim/gossip"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

// A Core is one member.
type Core struct {
	cfg       Config
	members   *member.Table
	view      member.View
	probes    *probe.Prober
	news      *gossip.Queue[string] // members whose latest claim is still to be gossiped
	rounds    *gossip.Rounds
	repairs   *repair.Repairer
	dialect   *dialect.Dialect
	reach     reach
	farewell  farewell
	selection *dialect.Selection
	unmet     []Unmet
	foreign   foreign
	stalls    stalls

	ready       Ready
	counts      Stats
	programNews bool // the program has something to gossip, too

	lastAnswer  time.Duration // of anybody to a question of ours
	cutOffSince time.Duration // if members.CutOff
}

// New makes a member that knows nobody else.
func New(cfg Config) *Core {
	between := cfg.speakMemberlist()
	cfg.ProbeTimeout = cmp.Or(cfg.ProbeTimeout, cfg.ProbeInterval/2)
	cfg.HealInterval = cmp.Or(cfg.HealInterval, 6*time.Second)
	cfg.MaxMembers = cmp.Or(cfg.MaxMembers, MaxRows/2)
	if cfg.Rules != Nekton {
		cfg.IgnoreRefusals = true
	}
	if cfg.Rules == PlainSWIM {
		cfg.Confirmations = -1
	}
	c := &Core{
		cfg: cfg, dialect: between, stalls: stalls{wakeAt: member.Never},
		members: member.New(member.Config{
			Rules:         cfg.Rules,
			ProbeInterval: cfg.ProbeInterval, SuspicionMult: cfg.SuspicionMult, ForgivenPause: cfg.ForgivenPause,
			Confirmations:   max(0, cmp.Or(cfg.Confirmations, 3)),
			BelieveRefusals: !cfg.IgnoreRefusals, BelieveDeaths: cfg.BelieveDeaths, TombstoneTTL: cfg.TombstoneTTL,
			MaxMembers: cfg.MaxMembers, Networks: cfg.Networks,
		}, cfg.Self),
		probes: probe.New(probe.Config{
			Rules:         cfg.Rules,
			ProbeInterval: cfg.ProbeInterval, ProbeTimeout: cfg.ProbeTimeout, IndirectProbes: cfg.IndirectProbes,
			DialSoon: !cfg.IgnoreRefusals, TellAll: cfg.Payloads,
		}, cfg.Rand),
		news:   gossip.NewQueue[string](cfg.RetransmitMult, cfg.GossipNodes),
		rounds: gossip.NewRounds(cfg.GossipInterval, cfg.GossipNodes, cfg.Rand),
		repairs: repair.New(repair.Config{PushPullInterval: cfg.PushPullInterval, HealInterval: cfg.HealInterval,
			WholeTables: cfg.WholeTables, Rules: cfg.Rules}, cfg.Rand),
	}
	c.view, c.rounds.Rules = c.members.View(), cfg.Rules
	return c
}

// Ready moves what there is to do since the last call into r. more says that the application has
// something to tell, so that rounds of gossip are due although the core has no news.
func (c *Core) Ready(now time.Duration, more bool, r *Ready) {
	c.noteInput(now)
	c.handleOutcome(now, c.probes.Meet(now, c.view)) // when all that has just come is in line
	*r, c.ready = c.ready, Ready{
		Packets: Reuse(r.Packets), Dials: Reuse(r.Dials), Changes: Reuse(r.Changes), Rivals: Reuse(r.Rivals), Pings: Reuse(r.Pings),
	}
	c.programNews = more
	next := min(c.members.Next(), c.probes.Next())
	if !c.hasLeft() {
		next = min(next, c.repairs.Next())
	}
	if c.hasNews() {
		next = min(next, c.rounds.Next())
	}
	if c.view.Others() > 0 && c.cfg.Rules == Nekton {
		next = min(next, c.reach.next(c.cfg.ProbeInterval))
	}
	c.stalls.wakeAt = max(next, now)
	r.Next = c.stalls.wakeAt
}

// Reuse returns an empty slice in the memory of s, unless that is more than is needed most of the time.
func Reuse[T any](s []T) []T {
	if cap(s) > 64 {
		return nil
	}
	return s[:0]
}

// Tick does what is due. wall is the wall clock.
func (c *Core) Tick(now time.Duration, wall time.Duration) {
	c.noteInput(now)
	c.handleChanges(now, c.members.Expire(now)...)
	c.handleOutcome(now, c.probes.Tick(now, wall, c.view))
	c.seekReach(now)
	c.gossipNews(now)
	if !c.hasLeft() {
		c.compareTables(now)
		c.seekLost(now, wall)
	}
}

// hasLeft reports whether we have left, or lost our name to another process.
func (c *Core) hasLeft() bool { return c.view.Self().State == member.Left }

// hasNews reports whether there is something to gossip, and a member that would believe it.
func (c *Core) hasNews() bool {
	return (c.programNews || c.cfg.Talks || c.news.Len() > 0) && !c.members.CutOff && c.view.Others() > 0
}

// gossipNews begins a round of gossip, if one is due.
func (c *Core) gossipNews(now time.Duration) {
	if !c.hasNews() {
		return
	}
	if targets, due := c.rounds.Round(now, c.view); due {
		for _, m := range c.chooseMembers(c.cfg.GossipNodes, targets...) {
			c.sendPacket(probe.Peer{Name: m.Name, Addr: m.Addr}, probe.Message{})
		}
	}
}

// chooseMembers returns up to k members: the first of them, and then random ones. Suspects are left out, since they may not
// pass on what they hear.
func (c *Core) chooseMembers(k int, first ...member.Member) []member.Member {
	if k, first = c.selection.First(c.view, k, first); len(first) >= k {
		return first
	}
	return append(first, c.view.Pick(c.cfg.Rand, k-len(first), func(m member.Member) bool {
		return (m.State == member.Alive || c.cfg.Rules != Nekton) && c.selection.Allows(m.Name) &&
			!slices.ContainsFunc(first, func(o member.Member) bool { return o.Addr == m.Addr })
	})...)
}

// compareTables begins a push-pull, if one is due.
func (c *Core) compareTables(now time.Duration) {
	regular := c.repairs.Regular(now)
	if peer := c.repairs.Partner(now, c.view); peer.IsValid() {
		for _, m := range c.chooseMembers(c.cfg.Partners, member.Member{Claim: member.Claim{Addr: peer}}) {
			d := c.resync(m.Addr)
			d.First.Bare = !regular
			c.ready.Dials = append(c.ready.Dials, d)
		}
	}
}

// seekLost looks for members that we have lost, if it is time to.
func (c *Core) seekLost(now, wall time.Duration) {
	for _, place := range c.repairs.Seek(now, wall, c.view, c.members.CutOff) {
		if m := c.view.Get(c.view.Whose(place)); c.cfg.WholeTables && m.State == member.Dead && !c.repairs.IsSeed(place) {
			c.ready.Dials = append(c.ready.Dials, peek(m))
		} else {
			c.ready.Dials = append(c.ready.Dials, c.resync(place))
		}
	}
}
