package rollcall

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// Config has what a [Part] needs to know of its node.
type Config struct {
	View member.View
	Rand *rand.Rand
	Room int // the size of the largest piece, in bytes

	Known    func() []string        // the peers that the application has named
	Inactive func() []string        // the domains of quorum members that this node has deactivated, sorted
	Misses   func(name string) bool // reports whether a known peer is not alive here, or does not seem to list this node
	Answers  func(name string) bool // reports whether a member has announced that it takes part
}

// A Part is one node's share in the roll call.
type Part struct {
	cfg    Config
	self   uint64 // the hash of this node's name
	number uint64 // the number of this node's latest statement

	peers map[uint64]*peer // the known peers, by the hash of the name

	// wants and statements include nodes that are not known here, since this node may be the only link to them. See limit.
	wants      map[uint32]interval
	statements map[uint64]statement

	// mentions includes nodes that are not known yet, since the application may name them after the join.
	mentions map[string]interval

	sweep sweep
	out   Outcome
}

// An interval is the time for which this node holds a want or a mention.
type interval struct{ since, until time.Duration }

// A Report is the state of a known peer, for package quorum.
type Report struct {
	Name      string
	RunsUntil time.Duration // the peer counts as running until then, whatever the failure detector says
	Inactive  []string      // the domains that the peer has deactivated
}

// An Outcome is what the owner has to do.
type Outcome struct {
	Packets []swim.Packet
	Dials   []swim.Dial
	Reports []Report // the reports that may have changed, in order
	Recount bool     // a result of ListsUntil has changed
	Next    time.Duration
}

const (
	// maxLinks is the length of the longest path between two nodes with quorum.
	maxLinks = 4

	// minLifetime is how long a statement stays in force in a small cluster. It equals the probation of a lost domain.
	minLifetime = time.Minute

	// A want lasts for firstWant, and wantGrowth times as long as its node has been missed, up to the span. A start or a false suspicion
	// thus causes only a short roll call.
	firstWant  = 5 * time.Second
	wantGrowth = 3
)

var errTooMany = errors.New("a roll call names far more nodes than are known here; call UpdateCluster with the same nodes on every node")

// New returns a part that misses no peer yet.
func New(cfg Config) *Part {
	return &Part{
		cfg: cfg, self: member.Hash(cfg.View.Self().Name),
		peers: map[uint64]*peer{}, wants: map[uint32]interval{}, statements: map[uint64]statement{},
		mentions: map[string]interval{},
	}
}

// size returns the number of nodes in the cluster, besides this one.
func (p *Part) size() int { return max(len(p.peers), p.cfg.View.Others()) }

// limit returns how many wants, and how many statements, this node keeps. It leaves room for peers that know more nodes.
func (p *Part) limit() int { return 2*p.size() + 64 }

// span returns how long a roll takes over the longest path, if every call needs TCP. Each link may also round a second off a want.
func (p *Part) span() time.Duration { return maxLinks * (time.Duration(p.size())*2*turn + time.Second) }

// lifetime returns how long a statement is in force.
func (p *Part) lifetime() time.Duration { return max(minLifetime, p.span()) }

// Ready does what is due, and returns the output since the last call.
func (p *Part) Ready(now time.Duration) Outcome {
	if now >= p.sweep.due {
		p.expire(now)
		p.FollowKnown()
		p.issueWants(now)
		p.takeTurn(now)
	}
	out := p.out
	out.Next = p.sweep.due
	p.out = Outcome{}
	return out
}

// expire drops the wants, mentions and statements whose time is over.
func (p *Part) expire(now time.Duration) {
	maps.DeleteFunc(p.wants, func(_ uint32, held interval) bool { return held.until <= now })
	p.expireMentions(now)
	for _, author := range slices.Sorted(maps.Keys(p.statements)) {
		if now < p.statements[author].made+p.lifetime() {
			continue
		}
		delete(p.statements, author)
		if peer := p.peers[author]; peer != nil && peer.Inactive != nil {
			peer.Inactive = nil
			p.report(peer)
		}
	}
}

// issueWants issues or extends a want for each peer that this node misses.
func (p *Part) issueWants(now time.Duration) {
	for _, id := range slices.Sorted(maps.Keys(p.peers)) {
		peer := p.peers[id]
		if !peer.isRelayed && !p.cfg.Misses(peer.Name) {
			peer.missedSince = member.Never
			continue
		}
		p.miss(now, peer)
		lasts := min(firstWant+wantGrowth*(now-peer.missedSince), p.span())
		p.holdWant(now, uint32(id), now+lasts)
		p.noteTraffic(peer)
	}
}

// holdWant begins or prolongs a want.
func (p *Part) holdWant(now time.Duration, of uint32, until time.Duration) {
	held, isHeld := p.wants[of]
	if !isHeld {
		held.since = now
	}
	held.until = max(held.until, until)
	p.wants[of] = held
}

// beginRoll returns a roll with a new statement of this node.
func (p *Part) beginRoll(now time.Duration, to string) roll {
	view := p.cfg.View
	p.number++
	own := statement{author: p.self, life: view.Self().Stamp.Life, number: p.number, made: now, inactive: p.cfg.Inactive()}
	return roll{listsReceiver: view.Get(to).State.Live(), statements: []statement{own}}
}

// summons returns the reply to a ping from a wanted node: a roll whose only want is for that node. It returns nil for any other node. The
// reply is needed because calls may not get through to the wanted node, which makes none itself while it misses no peer.
func (p *Part) summons(now time.Duration, name string) []byte {
	of := uint32(member.Hash(name))
	if p.wants[of].until <= now || p.hasLeft() {
		return nil
	}
	r := p.beginRoll(now, name)
	r.isReply = true
	r.wants = []want{{of, p.wants[of].until}}
	return r.encode(now)
}

// rollFor returns this node's roll for a peer. call is the roll to which it replies, or nil.
//
// A reply also has the statements whose authors have another active map than the caller. That is how a node learns the map of a voter
// that it reaches only through this one.
func (p *Part) rollFor(now time.Duration, name string, call *roll) []byte {
	r := p.beginRoll(now, name)
	r.isReply = call != nil
	for _, of := range slices.Sorted(maps.Keys(p.wants)) {
		if until := p.wants[of].until; until > now {
			r.wants = append(r.wants, want{of, until})
		}
	}
	for _, author := range slices.Sorted(maps.Keys(p.statements)) {
		s := p.statements[author]
		wanted := p.wants[uint32(author)]
		isWanted := now < wanted.until && s.made >= wanted.since // the last statements of a lost site would only fill the packet
		hasOtherMap := call != nil && len(s.inactive) > 0 && !slices.Equal(s.inactive, call.statements[0].inactive)
		if isWanted || hasOtherMap {
			r.statements = append(r.statements, s)
		}
	}
	return r.encode(now)
}

// merge applies the roll of a peer. If it returns errTooMany, it has applied as much as there was room for.
func (p *Part) merge(now time.Duration, r *roll) (err error) {
	p.noteSender(now, r)
	for _, w := range r.wants {
		_, isHeld := p.wants[w.of]
		switch {
		case w.until <= now:
		case !isHeld && len(p.wants) >= p.limit():
			err = errTooMany
		default:
			p.holdWant(now, w.of, min(w.until, now+p.span()))
			p.sweep.wake(now)
		}
	}
	for i := range r.statements {
		s := &r.statements[i]
		held, isHeld := p.statements[s.author]
		switch {
		case s.author == p.self, now >= s.made+p.lifetime(), isHeld && !s.isNewerThan(&held):
		case !isHeld && len(p.statements) >= p.limit() && p.peers[s.author] == nil:
			err = errTooMany
		default:
			p.statements[s.author] = *s
			p.noteStatement(s)
		}
	}
	return err
}
