package node

import (
	"encoding/binary"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

// accountOfB returns an account of member b with that voter list.
func accountOfB(voters ...string) []byte {
	b := peerRow("b")
	a := account{parts: ours, addrs: []netip.AddrPort{b.Addr}, release: "v0.1.0", told: true, life: swim.Mark("b", b.Stamp.Life),
		voters: ballot{2, markOf(voters)}, asks: 7, whom: b.Stamp.Life}
	return a.append(nil)
}

// An account that was parsed is printable, bounded by its input, and means the same when it is encoded again.
func FuzzAccount(f *testing.F) {
	f.Add(accountOfB("a", "b"))
	f.Add([]byte{byte(ours)})
	f.Fuzz(func(t *testing.T, b []byte) {
		a := parseAccount(b, "")
		if len(a.release) >= maxField || !member.Printable(a.release) || len(a.addrs) > len(b) {
			t.Fatalf("parsed %+v", a)
		}
		if !a.told { // the rest of a truncated field is not used
			a.life, a.voters = 0, ballot{}
		}
		if a.asks == 0 {
			a.whom = member.Life{}
		}
		if again := parseAccount(a.append(nil), ""); !reflect.DeepEqual(a, again) {
			t.Errorf("%+v became %+v", a, again)
		}
	})
}

// Proposals and the places of idle connections stay within their limits, and a proposal means the same when it is encoded again.
func FuzzStateEntries(f *testing.F) {
	f.Add((&proposal{kind: takes, turn: turn{3, 4}, round: 5, names: []string{"b", "a", "b", ""}}).entry())
	f.Add(appendPlace(nil, 1))
	f.Fuzz(func(t *testing.T, state []byte) {
		if p, ok := proposalIn(state); ok {
			if again, ok := proposalIn(p.entry()); !ok || !slices.Equal(sorted(p.names), p.names) || again.kind != p.kind ||
				again.turn != p.turn || again.round != p.round || !slices.Equal(again.names, p.names) {
				t.Errorf("%+v became %+v", p, again)
			}
		}
		if place := placeIn(state); place < 0 || placeIn(appendPlace(nil, place)) != place {
			t.Errorf("place %d", place)
		}
	})
}

// Whatever entries a member sends in pings and acks, the node goes on, and its own change of voters is not refused five seconds later.
func FuzzEntriesOfAMember(f *testing.F) {
	promise := (&proposal{kind: promises, turn: turn{lastTerm, 1}, round: 1}).entry()
	f.Add(promise, (&proposal{kind: ends, turn: turn{lastTerm, 1}, round: 2, names: []string{"b"}}).entry())
	f.Add(entries.Append(nil, entries.Account, accountOfB("b")), (&proposal{kind: promises, names: []string{"b"}}).entry())
	f.Add(appendPlace(nil, 1), promise)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		n, now := openVoter(t, "b"), time.Duration(0)
		for _, state := range [][]byte{first, second, first} {
			now += callAgain
			sendPing(n, now, peerRow("b"), state)
			var r swim.Ready
			n.Ready(now, &r, nil)
			for _, d := range r.Dials {
				n.Frame(now, &d, &swim.Frame{Kind: swim.FrameAck, From: peerRow("b"), Seq: d.First.Seq, State: second})
			}
		}
		if list := n.VoterList(); !slices.Equal(list, sorted(list)) || len(n.voting.lists) > maxLists {
			t.Errorf("voters %q, and %d other lists", list, len(n.voting.lists))
		}
		if c := n.ChangeVoters(now+promiseTime, []string{"a", "b"}); c.Err != nil || c.refused != "" {
			t.Errorf("error %v, refused by %q", c.Err, c.refused)
		}
	})
}

// A member's broadcasts arrive with any numbers, twice or not at all. Each is delivered exactly once.
func FuzzOrderedMessages(f *testing.F) {
	f.Add([]byte{0, 3, 0, 1, 0, 2, 0, 1}, []byte("\x01truncated"))
	f.Add([]byte{0xff, 0xff, 0x80, 0, 0, 0}, []byte("\x01\x00\x00\x00\x00\x00\x00\x00\x01\x01cunlisted"))
	f.Fuzz(func(t *testing.T, numbers, piece []byte) {
		n, b, now := openVoter(t, "b"), peerRow("b"), time.Duration(0)
		want, got := map[string]int{}, map[string]int{}
		receive := func(pieces ...[]byte) {
			now += 100 * time.Millisecond
			n.Receive(now, b.Addr, &swim.Packet{From: "b", For: swim.Mark("a", b.Stamp.Life), Pieces: pieces})
			for _, e := range n.Ready(now, new(swim.Ready), nil) {
				if e.Kind == Message {
					got[string(e.Text)]++
				}
			}
		}
		for pair := range slices.Chunk(numbers[:min(len(numbers)&^1, 64)], 2) {
			count := uint64(pair[0])<<(countBits-8) | uint64(pair[1]) // near each other, or up to a whole cycle apart
			message := binary.BigEndian.AppendUint64([]byte{messageKind}, noneYet(n.core.View().Get("b"))|count)
			want[string(pair)] = 1
			receive(append(append(message, 1, 'b'), pair...))
		}
		for range 2 * longestGap / (100 * time.Millisecond) {
			receive()
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("delivered %#v, want %#v", got, want)
		}
		clear(got)
		receive(piece, piece)
		now += 2 * longestGap
		if receive(); len(got) > 1 || slices.Max(append(slices.Collect(maps.Values(got)), 0)) > 1 {
			t.Errorf("one piece was delivered as %#v", got)
		}
	})
}
