package sim

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/types"
)

// A witness wraps a node, and counts its packets and connections to addresses outside the cluster.
type witness struct {
	Node
	strange *int
}

func (w witness) Ready(now time.Duration) Ready {
	r := w.Node.Ready(now)
	for _, p := range r.Packets {
		if a := p.To.Addr().As4(); a[0] != 10 || a[1] != 0 {
			*w.strange++
		}
	}
	for _, d := range r.Dials {
		if a := d.To.Addr().As4(); a[0] != 10 || a[1] != 0 {
			*w.strange++
		}
	}
	return r
}

// In an unencrypted cluster, one forged packet has no lasting effect. Soon afterward the cluster has converged and has quorum, detects
// crashes, and readmits restarted members.
func TestAForgedPacketHasNoLastingEffect(t *testing.T) {
	testkit.SkipIfShort(t)
	at := netip.MustParseAddrPort("10.66.0.1:7946")
	about := func(n Node, name string, change func(*member.Claim)) member.Claim {
		m, _ := n.Member(name)
		c := member.Claim{Name: name, Addr: m.Addr, State: member.Suspect, From: "n0", Stamp: m.Stamp}
		change(&c)
		return c
	}
	invent := func(count int, name string, at netip.AddrPort) (list []member.Claim) {
		for i := range count {
			list = append(list, member.Claim{Name: fmt.Sprint(name, i), Addr: at, State: member.Alive,
				Stamp: member.Stamp{Life: member.Life{Generation: 1, Boot: 1}, Incarnation: 1}})
		}
		return list
	}
	one := func(change func(*member.Claim)) func(Node) []member.Claim {
		return func(n Node) []member.Claim { return []member.Claim{about(n, "n4", change)} }
	}
	for what, claims := range map[string]func(Node) []member.Claim{
		"a future generation is suspect":  one(func(c *member.Claim) { c.Stamp.Generation++ }),
		"a later start is suspect":        one(func(c *member.Claim) { c.Stamp.Boot++ }),
		"the last incarnation is suspect": one(func(c *member.Claim) { c.Stamp.Incarnation = math.MaxUint32 }),
		"a later generation":              one(func(c *member.Claim) { c.State = member.Alive; c.Stamp.Generation++ }),
		"a later generation elsewhere":    one(func(c *member.Claim) { c.State, c.Addr = member.Alive, at; c.Stamp.Generation++ }),
		"a later incarnation elsewhere":   one(func(c *member.Claim) { c.State, c.Addr = member.Alive, at; c.Stamp.Incarnation += 1000 }),
		"the last incarnation":            one(func(c *member.Claim) { c.State = member.Alive; c.Stamp.Incarnation = math.MaxUint32 }),
		"the last incarnation but one":    one(func(c *member.Claim) { c.State = member.Alive; c.Stamp.Incarnation = math.MaxUint32 - 1 }),
		"a much later incarnation":        one(func(c *member.Claim) { c.State = member.Alive; c.Stamp.Incarnation += 1000 }),
		"it has left":                     one(func(c *member.Claim) { c.State, c.From = member.Left, "" }),
		"it is dead":                      one(func(c *member.Claim) { c.State = member.Dead }),
		"a stranger on the loopback":      func(Node) []member.Claim { return invent(1, "x", netip.MustParseAddrPort("127.0.0.1:6379")) },
		"a name with control characters":  func(Node) []member.Claim { return invent(1, "x\r\nSET pwned yes\r\n", at) },
		"a bystander":                     func(Node) []member.Claim { return invent(1, "x", at) },
		"1000 nonexistent members":        func(Node) []member.Claim { return invent(1000, "x", at) },
		"1000 nonexistent members have left": func(Node) []member.Claim {
			list := invent(1000, "x", at)
			for i := range list {
				list[i].State = member.Left
			}
			return list
		},
		"four others are dead": func(n Node) (list []member.Claim) {
			for i := range 4 {
				list = append(list, about(n, fmt.Sprint("n", i+1), func(c *member.Claim) { c.State = member.Dead; c.Stamp.Generation++ }))
			}
			return list
		},
	} {
		for _, wire := range []string{"off", "on"} {
			strange := 0
			c := New(LAN())
			do := func(lines ...string) {
				t.Helper()
				for _, line := range lines {
					if err := c.Do("%s", line); err != nil && c.Err() == nil {
						t.Errorf("%s, memberlist's wire %s: %v", what, wire, err)
					}
				}
			}
			do("set Memberlist "+wire, "start n0..n4", "voters all", "wait 20s")
			for _, p := range c.processes {
				p.node = witness{p.node, &strange}
			}
			c.attacker.lies++
			list := claims(c.Node("n1"))
			for i := range list {
				list[i].Versions = [6]byte{1, 5, 2} // the protocol versions that memberlist sends
			}
			p := swim.Packet{From: "n0", ReplyTo: c.addrs["n0"], Claims: list}
			for _, to := range []string{"n1", "n4"} {
				p.For = c.mark(to)
				c.latest(to).receive(nil, c.addrs["n0"], wireOf(c.settings).AppendPacket(nil, &p))
				c.latest(to).received += len(list) // for the traffic invariant, count each update as one received packet
			}
			c.Watch(func(by string, e Event) {
				if (list[0].State == member.Alive || strings.HasPrefix(e.Name, "x")) && by != e.Name && c.Now() < 22*time.Second {
					t.Errorf("%s, memberlist's wire %s: %s sees %q", what, wire, by, e)
				}
			})
			do("wait 5s", "expect agreed", "expect all in quorum", "pause n4 for 3s", "wait 4s", "expect agreed", "kill n3",
				"expect others hold n3 gone within 10s", "start n3", "expect agreed within 3s")
			if err := c.Err(); err != nil {
				t.Errorf("%s, memberlist's wire %s: %v", what, wire, err)
			}
			most := 8 * len(list)
			if at := list[0].Addr.Addr(); at.IsLoopback() || strings.Contains(list[0].Name, "\n") {
				most = 0
			}
			if strange > most {
				t.Errorf("%s, memberlist's wire %s: %d claims make nodes send %d packets to a bystander", what, wire, len(list), strange)
			}
		}
	}
}

// The invariant "traffic" judges this: a backlog of pings would go out after the attack, when the node reconnects.
func TestAnIsolatedNodeCollectsNoInventedMembers(t *testing.T) {
	for _, wire := range []string{"off", "on"} {
		for _, fault := range []string{"split n0 from n1", "cut n0 to n1", "pause n0"} {
			for _, outage := range []string{"18s", "29s", "57s"} {
				t.Run(fmt.Sprintf("memberlist %s, %s for %s", wire, fault, outage), func(t *testing.T) {
					doAll(t, "set Memberlist "+wire, "start n0,n1", "wait 1s",
						fault+" for "+outage, "attack n1 with strangers for "+outage, "wait 2m", "expect agreed")
				})
			}
		}
	}
}

// The invariant "traffic" judges this too. The node reads a full buffer at once, and takes seconds to ping each invented member.
func TestAPausedNodeDoesNotAmplifyItsBacklog(t *testing.T) {
	for _, wire := range []string{"off", "on"} {
		for pause := 30 * time.Second; pause < 40*time.Second; pause += 700 * time.Millisecond {
			t.Run(fmt.Sprintf("memberlist %s, %v", wire, pause), func(t *testing.T) {
				doAll(t, "set Memberlist "+wire, "start n0,n1", "wait 1s",
					"pause n1 for "+pause.String(), "attack n1 with strangers for 30s", "wait 2m", "expect agreed")
			})
		}
	}
}

// Such a node drops real candidates too, and finds them again.
func TestAMassStartRecoversFromAnOutage(t *testing.T) {
	for _, wire := range []string{"off", "on"} {
		doAll(t, "set Memberlist "+wire, "delay 40ms", "start n0..n59", "wait 200ms",
			"lose 100% for 20s", "wait 20s", "expect agreed within 5s")
	}
}

func doAll(t *testing.T, lines ...string) {
	t.Helper()
	c := New(LAN())
	for _, line := range lines {
		if err := c.Do("%s", line); err != nil {
			t.Fatal(err)
		}
	}
}

// A packet gets at most one response, however many pings it contains, and the response does not go to a spoofed reply address.
func TestPingsCannotBeUsedForAmplification(t *testing.T) {
	for _, wire := range []string{"off", "on"} {
		c, strange := New(LAN()), 0
		if err := c.Do("set Memberlist %s", wire); err != nil {
			t.Fatal(err)
		}
		_ = c.Do("start n0..n2")
		_ = c.Do("wait 10s")
		_ = c.Do("restart n2") // queues updates that could be piggybacked
		_ = c.Do("wait 5ms")
		ping := swim.Packet{From: "n1", ReplyTo: netip.MustParseAddrPort("10.66.0.1:7"),
			Probe: probe.Message{Kind: probe.Ping, Seq: 1, Name: "n0"}}
		b := wireOf(c.settings).AppendPacket(nil, &ping)
		if many := []byte{7, 200}; wire == "on" {
			for range 200 {
				many = append(many, 0, byte(len(b)))
			}
			for range 200 {
				many = append(many, b...)
			}
			b = many
		}
		n := c.latest("n0").node
		n.Receive(c.Now(), netip.MustParseAddrPort("10.66.0.9:7"), b)
		ready := n.Ready(c.Now())
		for _, p := range ready.Packets {
			if p.To == ping.ReplyTo || n.Describe(p.Data) != "ack" {
				strange++
			}
		}
		if len(ready.Packets) > 1 || strange > 0 {
			t.Errorf("memberlist's wire %s: %d answers, %d of them to somebody else, or with news", wire, len(ready.Packets), strange)
		}
	}
}

// A push-pull response proves that the responder is alive only if it advertises the address that was dialed.
func TestAResponderIsAdmittedOnlyAtTheDialedAddress(t *testing.T) {
	at, elsewhere := netip.MustParseAddrPort("10.0.0.9:7946"), netip.MustParseAddrPort("10.66.0.1:7946")
	for _, claimed := range []netip.AddrPort{at, elsewhere} {
		s := setup{Settings: LAN(), Name: "a", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Rand: rand.New(new(rand.PCG))}
		n, err := newNode(s)
		if err != nil {
			t.Fatal(err)
		}
		n.Join(0, []netip.AddrPort{at})
		n.Tick(time.Second, time.Time{})
		f := swim.Frame{Kind: swim.FrameAnswer}
		f.From.Claim = member.Claim{Name: "x", Addr: claimed, State: member.Alive,
			Stamp: member.Stamp{Life: member.Life{Generation: 1}, Incarnation: 1}}
		n.Frame(time.Second, n.Ready(time.Second).Dials[0].Stream, wireOf(s.Settings).AppendFrame(nil, &f))
		if _, listed := n.Member("x"); listed != (claimed == at) {
			t.Errorf("x answers at %v, and claims to be at %v: listed %v", at, claimed, listed)
		}
	}
}

// Replayed packets and inbound connections do not revive a crashed member. Nor do they give quorum to an isolated node, even just after a
// restart.
func TestOnlyResponsesProveLiveness(t *testing.T) {
	for _, wire := range []string{"off", "on"} {
		c := New(LAN())
		do := func(lines ...string) {
			t.Helper()
			for _, line := range lines {
				if err := c.Do("%s", line); err != nil {
					t.Fatalf("memberlist's wire %s: %v", wire, err)
				}
			}
		}
		do("set Memberlist "+wire, "start n0..n4", "voters all", "wait 5m",
			"kill n3", "attack others with replays for 60s", "expect others hold n3 gone within 10s", "wait 60s", "expect others hold n3 gone",
			"split n0 from others", "attack n0 with replays for 1s every 3s", "expect n0 out of quorum within 90s")
		var open func()
		open = func() {
			n1, _ := c.Node("n1").Member("n1")
			f := swim.Frame{Kind: swim.FrameOpen}
			f.From.Claim = member.Claim{Name: "n1", Addr: n1.Addr, State: member.Alive, Stamp: n1.Stamp}
			c.Tell("n0", func(now time.Duration, n Node) {
				n.Frame(now, n.Accept(now, n1.Addr), wireOf(c.settings).AppendFrame(nil, &f))
			})
			c.After(time.Second, open)
		}
		open()
		c.Watch(func(by string, e Event) {
			if by == "n0" && e.Kind == NewStatus && e.Name == types.NODE_STATUS_UP.String() {
				t.Errorf("memberlist's wire %s: n0 is in quorum at %v", wire, c.Now())
			}
		})
		do("wait 2m", "restart n0", "wait 2m")
	}
}

// A member's outbound traffic is dropped. It is declared dead, is probed again, and then crashes. Replayed packets must not revive it. The
// first delivery of a dropped ack still counts if its probe is pending.
func TestReplaysDoNotReviveADeadMember(t *testing.T) {
	testkit.SkipIfShort(t)
	for seed := range 400 {
		c := New(LAN())
		_ = c.Do("seed %d", seed)
		for _, line := range []string{
			"set SuspicionMult 2", "start a,b,c", "wait 6500ms", "cut a to others for 5700ms", "wait 3300ms", "cut c to others for 7s",
			"wait 3750ms",
			"kill c", []string{"wait 1ms", "wait 300ms", "wait 900ms"}[seed%3],
			[]string{"attack a with replays for 1s", "attack b with replays for 1s"}[seed%2], "wait 1s",
		} {
			if err := c.Do("%s", line); err != nil {
				t.Errorf("seed %d: %v", seed, err)
				break
			}
		}
	}
}

// Forged alive updates with ever higher incarnations do not revive a crashed member.
func TestForgedAliveUpdatesDoNotReviveADeadMember(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, wire := range []string{"off", "on"} {
		for what, then := range map[string]string{"kill n1": "expect n0 hold n1 gone", "split n0 from others": "expect n0 out of quorum"} {
			c := New(LAN())
			_ = c.Do("set Memberlist %s", wire)
			_ = c.Do("start n0..n4")
			_ = c.Do("voters all")
			_ = c.Do("wait 20s")
			c.attacker.lies++
			_ = c.Do("%s", what)
			// An ack that appears to come from n0 itself, with a different fingerprint of the member list.
			echo := swim.Packet{From: "n0", ReplyTo: c.addrs["n0"], Print: 1, Probe: probe.Message{Kind: probe.Ack}}
			c.Watch(func(by string, e Event) {
				if by == "n0" && e.Kind == Connected {
					t.Errorf("memberlist's wire %s, %s: n0 hears somebody at %v", wire, what, c.Now())
				}
			})
			var lie func()
			lie = func() {
				c.latest("n0").receive(nil, c.addrs["n0"], wireOf(c.settings).AppendPacket(nil, &echo))
				for _, name := range c.names[1:] {
					m, _ := c.Node("n0").Member(name)
					m.Stamp.Incarnation++
					x := c.forgePacket("n0", member.Claim{Name: name, Addr: m.Addr, State: member.Alive, Stamp: m.Stamp})
					c.latest("n0").receive(nil, x.from, x.data)
				}
				c.After(time.Second, lie)
			}
			lie()
			_ = c.Do("wait 90s")
			for range 10 {
				if err := c.Do("%s", then); err != nil {
					t.Errorf("memberlist's wire %s, %s: %v", wire, what, err)
				}
				_ = c.Do("wait 1m")
			}
		}
	}
}

// An attacker sends 20 packets per second to each of eight members. Replays and nonexistent members cause no events. False updates can
// briefly make a member suspect or left, but none is declared dead or loses quorum for long. Memory use stays flat. With NEKTON_LONG=1, the
// attack lasts an hour.
func TestASustainedAttackCausesNoFailuresOrMemoryGrowth(t *testing.T) {
	testkit.SkipIfShort(t)
	lasts := time.Minute
	if os.Getenv("NEKTON_LONG") != "" {
		lasts = time.Hour
	}
	for _, wire := range []string{"off", "on"} {
		for _, with := range []string{"replays", "strangers", "lies"} {
			c := New(LAN())
			do := func(line string, args ...any) {
				t.Helper()
				if err := c.Do(line, args...); err != nil {
					t.Fatalf("%s, memberlist's wire %s: %v", with, wire, err)
				}
			}
			do("set Memberlist %s", wire)
			do("start n0..n7")
			do("voters all")
			do("publish all colour of 100")
			do("wait 5s")
			do("pause n3 for 3s")
			do("leave n4")
			do("wait 5s")
			if with == "replays" {
				do("wait 1h")
				do("restart all") // makes the captured updates refer to previous instances
			}
			do("wait 1m")
			seen, out, since := map[string]int{}, time.Duration(0), map[string]time.Duration{}
			c.Watch(func(by string, e Event) {
				if e.Kind == Failed || e.Kind == Isolated || with != "lies" {
					t.Errorf("%s, memberlist's wire %s, %v: %v", with, wire, c.Now(), e)
				}
				if e.Kind == NewStatus && e.Name != types.NODE_STATUS_UP.String() {
					since[by] = c.Now()
				} else if e.Kind == NewStatus {
					out += c.Now() - since[by]
				}
				seen[e.Kind.String()]++
			})
			do("attack all with %s for %v", with, lasts)
			var heap []uint64 // kB
			for range lasts / (30 * time.Second) {
				do("wait 30s")
				var m runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&m)
				heap = append(heap, m.HeapAlloc>>10)
			}
			t.Logf("%s, memberlist's wire %s: %v, %v without a majority, heap %v kB", with, wire, seen, out/8, heap)
			if heap[len(heap)-1] > heap[0]+2048 || out/8 > lasts/5 {
				t.Errorf("%s, memberlist's wire %s: the heap grows, or quorum is lost for too long", with, wire)
			}
		}
	}
}

// The work for one frame must be bounded, because the node cannot respond to probes while it handles the frame.
func TestTheWorkPerFrameIsBounded(t *testing.T) {
	testkit.SkipIfShort(t)
	f := swim.Frame{Kind: swim.FrameOpen}
	for i := range 100_000 {
		f.Rows = append(f.Rows, repair.Row{Claim: member.Claim{Name: fmt.Sprint("x", i), Addr: netip.MustParseAddrPort("10.66.0.1:7946"),
			State: member.Alive, Stamp: member.Stamp{Incarnation: 1}, Versions: [6]byte{1, 5, 2}}})
	}
	f.From = f.Rows[0]
	for _, onMemberlist := range []bool{false, true} {
		wire, got := wireOf(Settings{Memberlist: onMemberlist}), swim.Frame{}
		if err := wire.ParseFrame(wire.AppendFrame(nil, &f), &got); err == nil || cap(got.Rows) > 2*swim.MaxRowsRead {
			t.Errorf("memberlist's wire %v: %d rows are read, %v", onMemberlist, len(got.Rows), err)
		}
	}
	n, err := newNode(setup{Settings: LAN(), Name: "a", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), Rand: rand.New(new(rand.PCG))})
	if err != nil {
		t.Fatal(err)
	}
	a, ready := n.(*nodeAdapter).Node, swim.Ready{}

	// A metadata request that is repeated within a frame is served only once, because computing the delta is expensive.
	if err := a.Values.Set(time.Time{}, "key", make([]byte, 1000)); err != nil {
		t.Fatal(err)
	}
	f = swim.Frame{Kind: swim.FrameRest}
	for range 1000 {
		f.State = fields.Append(fields.Append(append(f.State, 2), "a"), "")
	}
	if answer, _ := a.Frame(0, nil, &f); len(answer.State) < 1000 || len(answer.State) > 2000 {
		t.Errorf("1000 times the same question is answered with %d bytes", len(answer.State))
	}

	// Repeated metadata updates cause no repeated events, and broadcasts inside a push-pull are ignored.
	f.State = nil
	life := a.Core().View().Self().Stamp.Life
	malformed := binary.AppendUvarint(binary.AppendUvarint([]byte("d\x01a"), life.Generation), life.Boot)
	for range 1000 {
		f.State = fields.Append(append(f.State, 1), malformed)
		f.State = fields.Append(append(f.State, 1), "\x01number12\x00text")
	}
	a.Frame(0, nil, &f)
	if events := a.Ready(0, &ready, nil); len(events) > 2 { // one is from the call of Set above
		t.Errorf("%d events", len(events))
	}
}
