package node

import (
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/types"
)

// peerRow returns what the member with a one-letter name says about itself.
func peerRow(name string) repair.Row {
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, name[0]}), 7946)
	stamp := member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}
	return repair.Row{Claim: member.Claim{Name: name, Addr: addr, State: member.Alive, Stamp: stamp}}
}

// openVoter returns node a, which lists the peers as alive. All of them are voters.
func openVoter(t *testing.T, peers ...string) *Node {
	n, err := New(Config{Name: "a", Protocol: Protocol(types.GossipIntervals{
		ProbeInterval: time.Second, ProbeTimeout: time.Second / 2, SuspicionMult: 4, GossipInterval: time.Second / 5,
		PushPullInterval: time.Minute,
	})})
	if err != nil {
		t.Fatal(err)
	}
	n.Vote(0, append([]string{"a"}, peers...))
	n.Open(0, peerRow("a").Addr, peerRow("a").Stamp.Life, wirev2.New(""), rand.New(rand.NewPCG(1, 2)))
	for _, name := range peers {
		n.Frame(0, &swim.Dial{To: peerRow(name).Addr}, &swim.Frame{Kind: swim.FrameAck, From: peerRow(name)})
	}
	return n
}

// sendPing delivers a ping over TCP, and returns the state of its ack.
func sendPing(n *Node, now time.Duration, from repair.Row, state []byte) []byte {
	ack, _ := n.Frame(now, nil, &swim.Frame{Kind: swim.FramePing, Name: "a", From: from, State: state})
	return ack.State
}

func TestOnlyAListedLiveMemberChangesVoters(t *testing.T) {
	left, restarted := peerRow("b"), peerRow("b")
	left.State = member.Left
	restarted.Stamp.Boot++
	for name, test := range map[string]struct {
		from    repair.Row
		follows bool
	}{
		"a live member":                      {peerRow("b"), true},
		"a host that has not answered":       {peerRow("x"), false},
		"an unknown name without a life":     {repair.Row{Claim: member.Claim{Name: "x", State: member.Left}}, false},
		"no name":                            {repair.Row{}, false},
		"a member that has left":             {left, false},
		"an unverified process of a member":  {restarted, false},
		"a host that uses the node's own ID": {peerRow("a"), false},
	} {
		n := openVoter(t, "b", "c")
		sendPing(n, 0, test.from, proposal(promise, 1, 1))
		ack := sendPing(n, 0, test.from, proposal(finish, 1, 2, "a"))
		_, answered := entries.Find(ack, entries.Proposal)
		if answered != test.follows || slices.Equal(n.Voting.List(), []string{"a"}) != test.follows {
			t.Errorf("%s: answered %v, voters %v", name, answered, n.Voting.List())
		}
	}
}

// proposal encodes the entry of that name as docs/internals/wire-v2.md has it.
func proposal(kind byte, term, round uint32, names ...string) []byte {
	b := binary.BigEndian.AppendUint32([]byte{kind}, term)
	b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, 1), round)
	for _, name := range names {
		b = fields.Append(b, name)
	}
	return entries.Append(nil, entries.Proposal, b)
}

const promise, finish = 1, 3 // kinds of proposals
