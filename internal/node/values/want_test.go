package values

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/diffstore"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

const supplyRoom = 1300

// wantOfK asks for the whole value "k" of the member b. The format is part of the wire protocol.
const wantOfK = "\x06\x01b\x01k\x00"

func (p *peer) continueWants(now time.Duration) ([]swim.Packet, time.Duration) {
	return p.ContinueWants(now, p.view, func(string) time.Duration { return 0 })
}

// supply returns what a packet with these wants draws.
func (p *peer) supply(from string, wants ...[]byte) []swim.Packet {
	p.BeginMessage()
	for _, piece := range wants {
		p.ReceiveWant(p.view, from, piece, supplyRoom)
	}
	packets, _ := p.continueWants(0)
	return packets
}

// behindPeer returns a reader that has missed a change of its peer b, and the gossip of the next change.
func behindPeer(t *testing.T, size int) (a, b *peer, delta []byte) {
	a = newPeer(t, "a", 10)
	b = changedPeer(t, a, "b", size, 1)
	b.list(0, "a")
	b.store.Retire("b")
	b.edit(t, "k", size, 1)
	a.BeginMessage()
	return a, b, b.news("b", 1, supplyRoom)
}

func TestAWantBringsWhatFitsAPacket(t *testing.T) {
	for name, c := range map[string]struct {
		size                           int
		hasExpired, isBatched, arrives bool
	}{
		"the missed difference":         {size: 9000, arrives: true},
		"the whole value":               {size: 1250, hasExpired: true, arrives: true},
		"a change that came in a batch": {size: 1250, isBatched: true, arrives: true},
		"a value that fits no packet":   {size: 1300, hasExpired: true},
	} {
		a, b, delta := behindPeer(t, c.size)
		if c.hasExpired {
			b.store.ExpireDiffs()
			b.store.ExpireDiffs()
		}
		if c.isBatched {
			a.ReceiveBatched(0, a.view, "", delta, false)
		} else {
			a.Receive(0, a.view, "b", delta)
		}
		wants, _ := a.continueWants(0)
		for _, p := range b.supply("a", wants[0].Pieces...) {
			if out := a.ReceiveSupply(0, a.view, "b", p.Pieces[0]); out.Gossip == c.isBatched {
				t.Errorf("%s is gossiped: %v", name, out.Gossip)
			}
		}
		_, next := a.continueWants(0)
		if hasArrived := a.store.Hash("b") == b.store.Hash("b"); hasArrived != c.arrives || hasArrived != (next == member.Never) {
			t.Errorf("%s has arrived: %v, and the next want is due at %v", name, hasArrived, next)
		}
	}
}

func TestACorruptDifferenceIsFollowedByAWantForTheWholeValue(t *testing.T) {
	a := newPeer(t, "a", 10)
	b := changedPeer(t, a, "b", 500, 1)
	a.BeginMessage()
	a.Receive(0, a.view, "b", bytes.Replace(b.news("b", 1, supplyRoom), []byte("change"), []byte("damage"), 1))
	if wants, _ := a.continueWants(0); len(wants) != 1 || string(wants[0].Pieces[0]) != wantOfK {
		t.Errorf("the wants are %+v", wants)
	}
}

func TestUnansweredWantsAreLimited(t *testing.T) {
	a, b := newPeer(t, "a", 10), newPeer(t, "b", 10)
	a.list(0, "b")
	a.list(0, "c")
	for change := range 2 {
		b.store.Retire("b")
		for key := range 2 * maxWants {
			b.edit(t, types.StoreKey(fmt.Sprint(key)), 100, change)
		}
	}
	delta := b.news("b", 1, math.MaxInt)
	for from, want := range map[string]int{"stranger": 0, "c": maxWants * maxAttempts} {
		a.Receive(0, a.view, from, delta)
		a.Receive(0, a.view, from, delta)
		sent := map[string]int{}
		for now := time.Duration(0); now != member.Never; {
			var packets []swim.Packet
			packets, now = a.continueWants(now)
			for _, p := range packets {
				sent[p.To.Name]++
			}
		}
		if sent["b"]+sent["c"] != want || sent["b"] != sent["c"] {
			t.Errorf("the differences from %s draw the wants %v, want %d, half of them to the owner", from, sent, want)
		}
	}
}

func TestAPacketDrawsOneSupplyAndOnlyForALiveMember(t *testing.T) {
	b := newPeer(t, "b", 1000)
	b.diffs.readers = readers{"old", diffstore.MidSize}
	for _, name := range []string{"a", "dead", "old"} {
		b.list(0, name)
	}
	death := claimOf("dead")
	death.State = member.Dead
	b.table.Apply(0, death, member.Own)
	for from, want := range map[string]int{"a": 1, "b": 0, "dead": 0, "old": 0, "stranger": 0, "": 0} {
		packets := b.supply(from, []byte(wantOfK), []byte(wantOfK))
		if len(packets) != want || want > 0 && packets[0].To.Addr != claimOf(from).Addr {
			t.Errorf("%q gets %d packets, want %d at its listed address", from, len(packets), want)
		}
	}
}

// No want draws more than one packet, which its receiver accepts. No supply causes a want, so two members cannot keep each other busy.
func FuzzWant(f *testing.F) {
	f.Add([]byte(wantOfK))
	f.Add([]byte("\x06\x01b\x01k\x01"))
	f.Add([]byte("\x07d\x01b\x00\x01\x00\x03\x01timetime\x01k\x00\x0c\x00\x02\x01\x07sums\x00\x10\x00"))
	f.Fuzz(func(t *testing.T, piece []byte) {
		a, b, _ := behindPeer(t, 200)
		if IsSupply(piece) {
			a.ReceiveSupply(0, a.view, "b", piece)
		}
		if IsWant(piece) {
			for i, p := range b.supply("a", piece, piece) {
				a.ReceiveSupply(0, a.view, "b", p.Pieces[0])
				if i > 0 || len(p.Pieces[0]) > supplyRoom || a.diffs.failed["b"] {
					t.Errorf("supply %d is %x", i, p.Pieces)
				}
			}
		}
		if wants, _ := a.continueWants(0); len(wants) > 0 {
			t.Errorf("a supply causes %+v", wants)
		}
	})
}
