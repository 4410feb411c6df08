package node

import (
	"cmp"
	"encoding/binary"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// A Departure records that a process has failed or left.
//
// The membership table holds only processes that this node has met. Departures that it has missed, because it started later or was
// partitioned, are fetched from peers. They are history for the application: the protocol never acts on them. Request and response
// are an entry in the first two frames of a push-pull:
//
//	0 │ name │ name …                                   request; without names, for all
//	1 │ horizon │ state │ name │ address │ life │ age …  response; the age is in milliseconds
//
// A joining node asks for all. Later, a node asks a peer whose table matches its own if that peer is older than its horizon, or if
// peers have mentioned a process that it never met.
type Departure struct {
	Name  string
	Addr  netip.AddrPort
	Life  member.Life
	State member.State  // Dead or Left
	Since time.Duration // when the peer that witnessed it learned of it, on this node's clock
}

const (
	departureRequest  = 0
	departureResponse = 1

	maxDepartures = 1 << 12 // in one request or response; failures come first, the latest first
	departureAsks = 5       // how many requests are made for an unmet process: released nodes and new ones cannot tell
)

type departures struct {
	missed  map[string]Departure   // at most MaxMembers, for TombstoneTTL; each is newer than the member's row, if there is one
	unmet   map[string]member.Life // mentioned by peers, and perhaps neither met nor in missed; at most MaxMembers
	asks    int                    // requests left for those
	horizon uint64                 // the boot of the oldest process whose departures we have, first-hand or not
	askNext time.Duration          // no request is made before
	askPeer netip.AddrPort         // where the next Ready sends a request, if valid
	request []byte
}

// Missed returns the latest departure of a member, if this node knows it only from a peer.
func (n *Node) Missed(name string) (d Departure, ok bool) {
	d, ok = n.departures.missed[name]
	return d, ok
}

// knowsLife reports whether we have met a process or know how it ended, or the same of a later one.
func (n *Node) knowsLife(name string, life member.Life) bool {
	m := n.core.View().Get(name)
	d, missed := n.departures.missed[name]
	return name == n.cfg.Name || m.State != member.Unknown && life.Compare(m.Stamp.Life) <= 0 || missed && life.Compare(d.Life) <= 0
}

// noteUnmet notes a process that a peer knows, and reports whether we do not. It may fail before it answers us.
func (n *Node) noteUnmet(c *member.Claim) bool {
	d := &n.departures
	if c.State == member.Left || len(c.Name) > member.MaxName || n.knowsLife(c.Name, c.Stamp.Life) || len(d.unmet) >= MaxMembers {
		return false
	}
	if d.unmet == nil {
		d.unmet = map[string]member.Life{}
	}
	d.unmet[c.Name], d.asks = c.Stamp.Life, departureAsks
	return true
}

// watchDepartures looks at a packet for signs that its sender knows of departures that we have missed.
func (n *Node) watchDepartures(now time.Duration, p *swim.Packet) {
	knowsMore := p.Print == n.core.View().Fingerprint() // it lists no process that we have not met
	for i := range p.Claims {
		if c := &p.Claims[i]; c.State != member.Alive && n.noteUnmet(c) && c.State == member.Dead {
			knowsMore = true
		}
	}
	if knowsMore {
		n.maybeAskDepartures(now, p.From)
	}
}

// maybeAskDepartures prepares a request to a member, if it may know something that we lack.
func (n *Node) maybeAskDepartures(now time.Duration, name string) {
	d, peer := &n.departures, n.core.View().Get(name)
	if now < d.askNext || !peer.State.Live() || name == n.cfg.Name {
		return
	}
	maps.DeleteFunc(d.unmet, n.knowsLife)
	if d.asks == 0 || len(d.unmet) == 0 {
		d.unmet = nil
	}
	if !startedBefore(peer.Stamp.Boot, d.horizon) && d.unmet == nil {
		return
	}
	d.request, d.askPeer, d.askNext = []byte{departureRequest}, peer.Addr, now+n.cfg.Protocol.ProbeTimeout
	if startedBefore(peer.Stamp.Boot, d.horizon) {
		return
	}
	d.asks--
	names := slices.Sorted(maps.Keys(d.unmet))
	for _, name := range names[:min(len(names), maxDepartures)] {
		d.request = fields.Append(d.request, name)
	}
}

// sendDepartureRequest opens the push-pull that maybeAskDepartures has prepared.
func (n *Node) sendDepartureRequest(r *swim.Ready) {
	if d := &n.departures; d.askPeer.IsValid() {
		dial := n.core.PushPull(d.askPeer)
		dial.First.State = entries.Append(nil, entries.Departures, d.request)
		r.Dials, d.askPeer, d.request = append(r.Dials, dial), netip.AddrPort{}, nil
	}
}

// answerDepartures answers the request in the first frame of a push-pull. A node that is cut off holds everybody failed, and
// does not answer.
func (n *Node) answerDepartures(now time.Duration, open, answer *swim.Frame) {
	request, _ := entries.Find(open.State, entries.Departures)
	if len(request) == 0 || request[0] != departureRequest || n.core.CutOff() {
		return
	}
	wanted := map[string]bool{}
	for r := (fields.Reader{B: request[1:]}); len(r.B) > 0 && !r.Bad && len(wanted) < maxDepartures; {
		wanted[r.Text()] = true
	}
	list := slices.DeleteFunc(n.allDepartures(), func(d Departure) bool { return len(wanted) > 0 && !wanted[d.Name] })
	slices.SortFunc(list, func(a, b Departure) int { // Dead sorts before Left
		return cmp.Or(cmp.Compare(a.State, b.State), cmp.Compare(b.Since, a.Since), cmp.Compare(a.Name, b.Name))
	})
	b := binary.AppendUvarint([]byte{departureResponse}, n.departures.horizon)
	for _, d := range list[:min(len(list), maxDepartures)] {
		b = fields.AppendAddr(fields.Append(append(b, byte(d.State)), d.Name), d.Addr)
		b = binary.AppendUvarint(binary.AppendUvarint(b, d.Life.Generation), d.Life.Boot)
		b = binary.AppendUvarint(b, uint64((now - d.Since).Milliseconds()))
	}
	answer.State = entries.Append(answer.State, entries.Departures, b)
}

// allDepartures lists what this node has witnessed, and what it has learned from peers.
func (n *Node) allDepartures() []Departure {
	list := slices.Collect(maps.Values(n.departures.missed))
	for m := range n.core.View().All() {
		_, superseded := n.departures.missed[m.Name]
		_, met := n.known[m.Name] // the table also keeps the goodbyes of processes that never answered
		if (m.State == member.Dead || m.State == member.Left && met) && !superseded && m.Name != n.cfg.Name {
			list = append(list, Departure{m.Name, m.Addr, m.Stamp.Life, m.State, m.Since})
		}
	}
	return list
}

// learnDepartures takes in the answer to a push-pull that this node has opened.
func (n *Node) learnDepartures(now time.Duration, open, answer *swim.Frame) {
	request, asked := entries.Find(open.State, entries.Departures)
	response, _ := entries.Find(answer.State, entries.Departures)
	r, horizon := fields.Reader{B: response}, answer.From.Stamp.Boot
	if asked && r.Byte() == departureResponse {
		if told := r.Number(); !r.Bad {
			horizon = min(horizon, told)
		}
		for i := 0; i < maxDepartures && len(r.B) > 0 && !r.Bad; i++ {
			if d, ok := parseDeparture(&r, now); ok && !n.knowsLife(d.Name, d.Life) && !n.core.View().Get(d.Name).State.Live() {
				d.Addr = fields.WithZone(d.Addr, answer.From.Addr.Addr().Zone())
				n.recordMissed(d)
			}
		}
	}
	if len(request) == 1 { // for all. Asking this peer again would not help, even if it has not answered
		n.departures.horizon = min(n.departures.horizon, horizon)
	}
	before := len(n.departures.unmet)
	for i := range answer.Rows {
		n.noteUnmet(&answer.Rows[i].Claim)
	}
	if len(n.departures.unmet) > before {
		n.departures.askNext = now + n.cfg.Protocol.ProbeTimeout // most are about to answer our first ping
	}
}

func parseDeparture(r *fields.Reader, now time.Duration) (d Departure, ok bool) {
	d.State, d.Name, d.Addr = member.State(r.Byte()), r.Text(), r.Addr()
	d.Life = member.Life{Generation: r.Number(), Boot: r.Number()}
	age := r.Number()
	d.Since = now - time.Duration(age)*time.Millisecond
	return d, !r.Bad && (d.State == member.Dead || d.State == member.Left) && age < uint64(tombstoneTTL.Milliseconds()) &&
		d.Name != "" && len(d.Name) <= member.MaxName && member.Printable(d.Name)
}

func (n *Node) recordMissed(d Departure) {
	if _, has := n.departures.missed[d.Name]; has || len(n.departures.missed) < MaxMembers {
		n.departures.missed[d.Name] = d
		n.events = append(n.events, Event{Kind: Missed, Name: d.Name})
	}
}

// supersedeMissed updates a missed departure when the table learns something newer: the member is back, or has said goodbye.
func (n *Node) supersedeMissed(now time.Duration, m *member.Member) {
	switch d, ok := n.departures.missed[m.Name]; {
	case ok && m.State.Live():
		delete(n.departures.missed, m.Name)
	case ok && m.State == member.Left && (m.Stamp.Life.Compare(d.Life) > 0 || m.Stamp.Life == d.Life && d.State == member.Dead):
		n.recordMissed(Departure{m.Name, m.Addr, m.Stamp.Life, member.Left, now})
	}
}

// forgetDepartures drops missed departures when the table would drop them, and unmet processes that have been met since.
func (n *Node) forgetDepartures(now time.Duration) {
	maps.DeleteFunc(n.departures.unmet, n.knowsLife)
	maps.DeleteFunc(n.departures.missed, func(_ string, d Departure) bool { return now-d.Since >= tombstoneTTL })
}
