package node

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/wirev2"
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
		sendPing(n, 0, test.from, (&proposal{kind: promises, turn: turn{1, 1}, round: 1}).entry())
		ack := sendPing(n, 0, test.from, (&proposal{kind: ends, turn: turn{1, 1}, round: 2, names: []string{"a"}}).entry())
		if _, answered := proposalIn(ack); answered != test.follows || slices.Equal(n.VoterList(), []string{"a"}) != test.follows {
			t.Errorf("%s: answered %v, voters %v", name, answered, n.VoterList())
		}
	}
}

// runChange runs a change to its end, with peer b if that is not nil.
func runChange(t *testing.T, n, b *Node, now time.Duration, names ...string) error {
	c := n.ChangeVoters(now, names)
	for range 100 {
		var r swim.Ready
		n.Ready(now, &r, nil)
		if c.Done {
			return c.Err
		}
		for _, d := range r.Dials {
			if p, ok := proposalIn(d.First.State); ok {
				reply := b.consider(now, &p)
				n.Frame(now, &d, &swim.Frame{Kind: swim.FrameAck, From: peerRow("b"), Seq: d.First.Seq, State: reply.entry()})
			}
		}
	}
	t.Fatal("the change does not end")
	return nil
}

// Whatever term and round a member has sent, a change ends, and works again once the promise has expired.
func TestNoTermWedgesAChange(t *testing.T) {
	for _, term := range []uint32{0, 1 << 31, lastTerm - 2, lastTerm - 1, lastTerm} {
		for _, peers := range [][]string{nil, {"b"}} {
			a, b := openVoter(t, peers...), openVoter(t)
			b.Vote(0, a.VoterList())
			target := a
			if peers != nil {
				target = b
			}
			target.consider(0, &proposal{kind: promises, turn: turn{term, 1}, round: lastTerm})
			if err := runChange(t, a, b, 0, "a"); !errors.Is(err, ErrTwoChanges) {
				t.Errorf("term %d, peers %v, during the promise: %v", term, peers, err)
			}
			for i := range time.Duration(4) {
				if err := runChange(t, a, b, (i+1)*promiseTime, "a"); err != nil {
					t.Errorf("term %d, peers %v, change %d after the promise: %v", term, peers, i, err)
				}
			}
		}
	}
}
