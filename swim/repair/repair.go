package repair

import (
	"cmp"
	"math/bits"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Config holds the settings of a repairer.
type Config struct {
	Rules            member.Rules
	PushPullInterval time.Duration // longest pause between two push-pulls while tables differ
	HealInterval     time.Duration // all members together look for the lost once per interval
	WholeTables      bool          // they are also compared without a reason: fingerprints may be missing, and values travel with tables

	// Deprecated: it is the same as WholeTables.
	Memberlist bool
}

const (
	shortestPause = 400 * time.Millisecond // before tables that differ are compared: news is still on its way
	longestPause  = 30 * time.Second       // if no other one is set
	unanswered    = time.Second            // before they are compared with another member, if one does not answer, or cannot help
	firstTry      = 250 * time.Millisecond // between two tries of a member that knows nobody
	slowestTry    = time.Second
	atOnce        = 6 // places that it tries at a time
)

// A Repairer decides when to compare tables, and with whom.
type Repairer struct {
	cfg    Config
	rng    *rand.Rand
	seeds  []netip.AddrPort
	peer   netip.AddrPort // the member whose fingerprint differed; zero: any
	last   netip.AddrPort // the previous partner
	theirs uint64         // that fingerprint
	next   time.Duration  // when to compare with it
	pause  time.Duration
	began  time.Duration // when we last began to compare; zero: that was answered
	always time.Duration // when to compare with somebody, whether or not fingerprints differ
	heal   time.Duration // our next turn to look for the lost
	tries  time.Duration // the pause between two of them, while we know nobody
	seed   int           // the one that we tried last
	churn  churn
}

// New makes a repairer.
func New(cfg Config, rng *rand.Rand) *Repairer {
	cfg.WholeTables = cfg.WholeTables || cfg.Memberlist
	r := &Repairer{cfg: cfg, rng: rng, next: member.Never, always: member.Never, pause: shortestPause, tries: firstTry,
		seed: rng.IntN(1 << 16)}
	if cfg.WholeTables && cfg.PushPullInterval > 0 {
		r.always = cfg.PushPullInterval + time.Duration(rng.Int64N(int64(cfg.PushPullInterval))) // not soon: a join has compared tables
	}
	return r
}

// Seeds gives the addresses where others may be. If they are new, we look there at once.
func (r *Repairer) Seeds(now time.Duration, seeds []netip.AddrPort) {
	if !slices.Equal(seeds, r.seeds) {
		r.seeds, r.heal, r.tries = seeds, now, firstTry
	}
}

// Seen takes in the fingerprint of another member. If it differs from ours, we compare tables
// after a pause, since mostly news is still on its way. While that teaches us nothing, the pause doubles. A
// fingerprint of a third member that equals ours does not end this.
func (r *Repairer) Seen(now time.Duration, peer netip.AddrPort, ours, theirs uint64) {
	if ours == theirs {
		if peer == r.peer || !r.peer.IsValid() {
			r.next, r.pause = member.Never, shortestPause
		}
		return
	}
	again := peer == r.last && r.peer.IsValid() && r.peer != peer // a difference that persists must not keep other members waiting
	if r.next == member.Never || r.theirs > 0 && !again {         // else we know who has what we lack
		r.peer, r.theirs = peer, theirs
	}
	if r.next == member.Never {
		r.next = now + r.pause
		if r.cfg.Rules != member.Nekton {
			r.next = now + cmp.Or(r.cfg.PushPullInterval, longestPause)
		}
	}
}

// Again says that the last push-pull could not tell all, so that the next one comes at once.
func (r *Repairer) Again(now time.Duration) { r.next, r.pause = now, shortestPause }

// Missing says that a member has something that we lack, and that gossip does not bring. We need not wait for another
// fingerprint, or for gossip.
func (r *Repairer) Missing(now time.Duration, peer netip.AddrPort) {
	r.peer, r.theirs = peer, 0
	if r.began > 0 {
		now = max(now, r.began+unanswered)
	}
	r.next = min(r.next, now)
}

// Asked says that a push-pull goes on for longer, and that it is soon enough to compare again then.
func (r *Repairer) Asked(until time.Duration) { r.next, r.began = until, 0 }

// Compared says that a push-pull of ours was answered, and whether we have learned something. Fingerprints that we saw
// before it no longer count. If we still lack something, next is a member that has it, and otherwise not valid.
func (r *Repairer) Compared(now time.Duration, learned bool, next netip.AddrPort) {
	switch {
	case learned:
		r.next, r.pause = now, shortestPause
	case next.IsValid():
		r.next, r.pause = now+unanswered, shortestPause
	default:
		r.pause = r.longer()
	}
	if r.peer, r.theirs, r.began = next, 0, 0; !next.IsValid() {
		r.next = member.Never
	}
}

// longer is the pause after one that was too short.
func (r *Repairer) longer() time.Duration {
	return min(2*r.pause, max(cmp.Or(r.cfg.PushPullInterval, longestPause), shortestPause))
}

// IsSeed reports whether the program has named an address.
func (r *Repairer) IsSeed(addr netip.AddrPort) bool { return slices.Contains(r.seeds, addr) }

// Regular reports whether it is time for a push-pull that comes whether or not fingerprints differ.
func (r *Repairer) Regular(now time.Duration) bool { return now >= r.always }

// Partner returns the address to open a push-pull with. It is not valid if it is too early for one.
func (r *Repairer) Partner(now time.Duration, view member.View) (peer netip.AddrPort) {
	switch {
	case r.Regular(now): // seldom in large clusters, as memberlist does it
		r.always = now + r.cfg.PushPullInterval*time.Duration(1+max(0, bits.Len(uint(view.Live()-1))-5))
	case now < r.next:
		return peer
	case view.Fingerprint() == r.theirs: // the news has come
		r.next, r.pause, r.peer = member.Never, shortestPause, netip.AddrPort{}
		return peer
	case r.theirs > 0 && r.began == 0 && r.churn.explains(now): // only fingerprints differ, and the last push-pull was answered
		r.next, r.churn.recent = now+shortestPause, false
		return peer
	case r.cfg.WholeTables: // where nobody calls Compared
		peer, r.peer, r.next = r.peer, peer, now+r.pause
		r.pause = r.longer()
	default:
		peer, r.peer, r.next = r.peer, peer, now+max(r.pause, unanswered)
		r.began, r.churn = now, churn{until: now + cmp.Or(r.cfg.PushPullInterval, longestPause)}
	}
	if !peer.IsValid() {
		for _, m := range view.Pick(r.rng, 1, func(member.Member) bool { return true }) {
			peer = m.Addr
		}
	}
	r.last = peer
	return peer
}

// Next is when Partner or Seek have something to do.
func (r *Repairer) Next() time.Duration { return min(r.next, r.heal, r.always) }

// Seek returns where to look for members that we have lost, if it is time to look. All live members take turns by the wall clock, one
// per HealInterval. A member that knows nobody looks in several places at a time: that is also how a new one joins.
func (r *Repairer) Seek(now, wall time.Duration, view member.View, alone bool) (places []netip.AddrPort) {
	if now < r.heal {
		return nil
	}
	alone = alone || view.Live() == 1
	if alone {
		r.heal, r.tries = now+r.tries, min(2*r.tries, slowestTry)
	} else {
		interval := r.cfg.HealInterval
		clock := wall + time.Duration(view.Fingerprint()%uint64(interval)) // so that the sides of a cut do not look at the same time
		r.heal, r.tries = now+interval-clock%interval, firstTry
		if int(clock/interval)%view.Live() != view.Position() {
			return nil
		}
	}
	guesses := r.guesses(view)
	count := len(guesses)
	if alone && count > 0 {
		count = atOnce
	}
	for i := range count {
		if place := guesses[i%len(guesses)](); !slices.Contains(places, place) {
			places = append(places, place)
		}
	}
	return places
}
