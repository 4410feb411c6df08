package member

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"
)

func at(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 7946)
}

func claim(name string, state State, incarnation uint32) Claim {
	return Claim{Name: name, Addr: at(int(name[0])), Stamp: Stamp{Life{1, 1}, incarnation}, State: state, From: "accuser"}
}

// table has a member called self, and others alive at incarnation 2.
func table(others ...string) *Table {
	t := New(Config{ProbeInterval: time.Second, SuspicionMult: 4, Confirmations: 3, BelieveRefusals: true, TombstoneTTL: time.Hour,
		MaxMembers: 100},
		claim("self", Alive, 2))
	for _, name := range others {
		t.Apply(0, claim(name, Alive, 2), Own)
	}
	for _, name := range others {
		t.Heard(1, name)
	}
	return t
}

func TestAMemberIsListedAfterItResponds(t *testing.T) {
	tab := table()
	change := tab.Apply(0, claim("new", Alive, 1), Gossip)
	if !change.Meet || tab.View().Live() != 1 {
		t.Fatalf("after a gossiped alive update: %+v, %d members", change, tab.View().Live())
	}
	if tab.Met(0, change.Member.Claim, false); tab.View().Live() != 1 {
		t.Error("it is listed without having responded")
	}
	if tab.Met(0, change.Member.Claim, true); tab.View().Live() != 2 {
		t.Error("it has responded, and is not listed")
	}
}

// A joiner that listens on all addresses may send packets before the seed's answer has told it its address. No later update corrects them.
func TestAnUnspecifiedAddressIsReplacedByTheOneThatResponds(t *testing.T) {
	for _, unspecified := range []string{"0.0.0.0:7946", "[::]:7946"} {
		tab, joiner := table(), claim("new", Alive, 1)
		source := joiner.Addr
		joiner.Addr = netip.MustParseAddrPort(unspecified)
		tab.Spoke("new", netip.AddrPortFrom(source.Addr(), 0))
		tab.Met(0, tab.Apply(0, joiner, Gossip).Member.Claim, true)
		if m := tab.View().Get("new"); m.State != Alive || m.Addr != source || m.Says() != source {
			t.Errorf("the joiner at %v is %v at %v, and advertises %v", source, m.State, m.Addr, m.Says())
		}
	}
}

// A leave can overtake the join. Other members may list the member, and need the leave.
func TestTheLeaveOfAnUnlistedMemberIsForwarded(t *testing.T) {
	tab := table()
	if change := tab.Apply(0, claim("new", Left, 1), Gossip); !change.News || change.Member.State != Left {
		t.Errorf("the leave is not disseminated: %+v", change)
	}
	if change := tab.Apply(0, claim("new", Alive, 1), Gossip); change.Meet || change.News {
		t.Errorf("the late join has an effect: %+v", change)
	}
}

func TestUnusableNamesAndAddressesAreRejected(t *testing.T) {
	tab := table()
	for _, addr := range []string{"127.0.0.1:6379", "0.0.0.0:1", "224.0.0.1:1", "169.254.1.1:1", "10.0.0.1:0",
		"[::ffff:127.0.0.1]:6379", "[::ffff:0.0.0.0]:6379", "0.0.0.1:1", "240.0.0.1:1", "255.255.255.255:1"} {
		c := claim("x", Alive, 1)
		c.Addr = netip.MustParseAddrPort(addr)
		if tab.Apply(0, c, Gossip).Meet {
			t.Errorf("a member at %s would be probed", addr)
		}
	}
	all, pod := claim("x", Alive, 1), claim("x", Alive, 1)
	all.Addr, pod.Addr = netip.MustParseAddrPort("255.255.255.255:7946"), netip.MustParseAddrPort("240.0.0.1:7946")
	if tab.Apply(0, all, Exchange).Meet || !tab.Apply(0, pod, Exchange).Meet {
		t.Error("a push-pull admits the broadcast address, or rejects a reserved one")
	}
	unsure := New(Config{MaxMembers: 9}, Claim{Name: "self", Addr: netip.MustParseAddrPort("0.0.0.0:7946")})
	local := claim("x", Alive, 1)
	if local.Addr = netip.MustParseAddrPort("127.0.0.1:6379"); unsure.Apply(0, local, Gossip).Meet || !unsure.Apply(0, local, Exchange).Meet {
		t.Error("a node without an address accepts loopback from a packet, or rejects it from a push-pull")
	}
	for _, name := range []string{"x\r\nSET pwned yes", "x\u202e", "x\u2028", "x\x9b"} {
		if tab.Apply(0, claim(name, Alive, 1), Gossip).Meet {
			t.Errorf("the unprintable name %q would be probed", name)
		}
	}
	if !tab.Apply(0, claim("Zoë's 電腦", Alive, 1), Gossip).Meet {
		t.Error("a printable name is rejected")
	}
}

func TestOnlyTheMemberRaisesItsIncarnation(t *testing.T) {
	tab := table("m", "a", "b")
	tab.Apply(0, claim("m", Suspect, 1<<32-1), Gossip)
	if m := tab.View().Get("m"); m.State != Suspect || m.Stamp.Incarnation != 2 {
		t.Errorf("an accusation from far ahead left %v at incarnation %d", m.State, m.Stamp.Incarnation)
	}
	other := claim("m", Suspect, 5)
	other.Stamp.Generation = 9
	tab = table("m", "a", "b")
	if tab.Apply(0, other, Gossip); tab.View().Get("m").State != Alive {
		t.Error("an accusation of an unknown instance is accepted")
	}
}

// The latest instance counts, even if an earlier one still responds. A leave is final, even if an older update follows it.
func TestStaleUpdatesAreIgnored(t *testing.T) {
	tab := table("m", "a", "b")
	next := claim("m", Alive, 1)
	next.Stamp.Generation++
	tab.Apply(0, next, Own)
	if tab.Apply(0, claim("m", Alive, 9), Own); tab.View().Get("m").Stamp != next.Stamp {
		t.Errorf("an earlier instance has replaced it: %+v", tab.View().Get("m").Stamp)
	}
	next.State, next.Stamp.Incarnation = Left, 3
	tab.Apply(0, next, Gossip)
	next.State, next.Stamp.Incarnation = Alive, 2
	if change := tab.Apply(0, next, Own); change.News || change.Meet {
		t.Errorf("an older refutation has undone the leave: %+v", change)
	}
}

// Whichever instance ID is forged for this node, its next run can outlive it.
func TestARestartSupersedesAForgedInstanceID(t *testing.T) {
	lie := claim("self", Alive, 1)
	lie.Stamp.Boot = math.MaxUint64 - 1<<16
	for day := range uint64(3) {
		own := claim("self", Alive, 1)
		own.Stamp.Boot = (1700000000 + day*86400) * 1000 << 8
		tab := New(Config{MaxMembers: 9}, own)
		tab.Apply(0, lie, Exchange) // the other members' entry for the previous run
		if got := tab.View().Self().Stamp.Boot; day > 0 && got <= lie.Stamp.Boot {
			t.Fatalf("run %d has boot %d, and the others list %d", day, got, lie.Stamp.Boot)
		}
		lie.Stamp.Boot = own.Stamp.Boot + maxClockLead // the highest that this run accepts
		tab.Apply(0, lie, Exchange)
		lie.Stamp = tab.View().Self().Stamp
	}
}

func TestWrongUpdatesAboutSelfAreRefuted(t *testing.T) {
	tab := table("m")
	change := tab.Apply(0, claim("self", Suspect, 2), Gossip)
	if !change.News || change.Member.Stamp.Incarnation != 3 {
		t.Errorf("suspected at incarnation 2, it announces %+v", change)
	}
	former := claim("self", Alive, 7)
	former.Stamp.Boot = 9
	if change = tab.Apply(0, former, Exchange); change.Member.Stamp.Boot < 10 {
		t.Errorf("after an earlier run with a later boot, the boot is %d", change.Member.Stamp.Boot)
	}
	elsewhere := former
	elsewhere.Stamp.Boot, elsewhere.Addr = 20, at(99)
	if change = tab.Apply(0, elsewhere, Gossip); !reflect.DeepEqual(change, Change{}) {
		t.Errorf("a packet about this name at another address has an effect: %+v", change)
	}
	if change = tab.Apply(0, elsewhere, Exchange); !change.Meet {
		t.Fatalf("this name is at another address, which is not probed: %+v", change)
	}
	if change = tab.Met(0, change.Member.Claim, true); !change.Replaced {
		t.Errorf("the later instance responds, and this one continues: %+v", change)
	}
}

// The formula of Lifeguard §IV-B. Among 100 members, the minimum is 4 × log10 100 × 1 s = 8 s.
func TestSuspicionTimeout(t *testing.T) {
	cfg := Config{ProbeInterval: time.Second, SuspicionMult: 4}
	for _, c := range []struct {
		n, c, k int
		want    time.Duration
	}{
		{100, 3, 3, 8 * time.Second}, {100, 0, 3, 48 * time.Second}, {100, 1, 3, 28 * time.Second},
		{5, 0, 0, 4 * time.Second}, {5, 0, 1, 24 * time.Second},
	} {
		if got := cfg.SuspicionTimeout(c.n, c.c, c.k); got.Round(time.Millisecond) != c.want {
			t.Errorf("%d members, %d of %d confirmations: %v, want %v", c.n, c.c, c.k, got, c.want)
		}
	}
	if cfg.SuspicionMult = math.MaxInt; cfg.SuspicionTimeout(9, 0, 3) < 365*24*time.Hour || time.Hour+cfg.SuspicionTimeout(9, 0, 3) < 0 {
		t.Errorf("the largest SuspicionMult gives a timeout of %v", cfg.SuspicionTimeout(9, 0, 3))
	}
}

func TestOnlyPossibleConfirmationsAreExpected(t *testing.T) {
	tab := table("a", "b", "c", "d")
	suspect := func(name, from string) {
		c := claim(name, Suspect, 2)
		c.From = from
		tab.Apply(0, c, Gossip)
	}
	suspect("a", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 3 {
		t.Errorf("one suspect of 5 members: %d confirmations are expected, want 3", got)
	}
	suspect("b", "self")
	suspect("c", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 1 {
		t.Errorf("three suspects of 5 members: %d confirmations are expected, want 1", got)
	}
	if suspect("a", "b"); len(tab.members.find("a").Suspicion.Accusers) != 1 {
		t.Error("a suspect has confirmed a suspicion")
	}
	if suspect("a", "d"); len(tab.members.find("a").Suspicion.Accusers) != 2 {
		t.Error("an alive member's confirmation is not counted")
	}
	if got, want := tab.deadline(tab.members.find("a")), 4*time.Second; got != want {
		t.Errorf("with all possible confirmations it ends after %v, want %v", got, want)
	}

	tab = table("a")
	tab.Apply(time.Second, claim("newcomer", Alive, 2), Own)
	suspect("a", "self")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 0 {
		t.Errorf("a member has joined since the suspect's last message: %d confirmations are expected, want 0", got)
	}
	tab.Heard(2*time.Second, "a")
	if got := tab.expectedConfirmations(tab.members.find("a")); got != 1 {
		t.Errorf("the suspect was heard since then: %d confirmations are expected, want 1", got)
	}
}

// A member refutes, and then fails. Members that have missed the refutation list it as dead, and can confirm only with that.
func TestAnOutdatedDeadUpdateConfirms(t *testing.T) {
	tab := table("a", "b", "c", "d")
	tab.Apply(0, claim("a", Alive, 3), Own)
	suspect := claim("a", Suspect, 3)
	suspect.From = "self"
	tab.Apply(time.Second, suspect, Own)
	long := tab.deadline(tab.members.find("a"))
	for _, from := range []string{"b", "c", "d"} {
		dead := claim("a", Dead, 2)
		dead.From = from
		tab.Apply(time.Second, dead, Gossip)
	}
	if short := tab.deadline(tab.members.find("a")); tab.members.own["a"].State != Suspect || short-time.Second > (long-time.Second)/3 {
		t.Errorf("after three dead updates the deadline is %v; without them, %v", short, long)
	}
}

// An accuser probes its suspect in each period. Members that have only received the suspicion do not.
func TestAnAccuserProbesItsSuspectInEachPeriod(t *testing.T) {
	tab := table("a", "b", "c", "d")
	suspect := func(now time.Duration, name, from string, trust Trust) {
		c := claim(name, Suspect, 2)
		c.From = from
		tab.Apply(now, c, trust)
	}
	suspect(time.Second, "a", "self", Own)
	suspect(time.Second, "b", "c", Gossip)
	for now := 2 * time.Second; now <= 6*time.Second; now += time.Second {
		if next := tab.Next(); next != now {
			t.Fatalf("next is %v, want %v", next, now)
		}
		if changes := tab.Expire(now); len(changes) != 1 || !changes[0].Check || changes[0].Member.Name != "a" {
			t.Fatalf("after %v: %+v", now, changes)
		}
		suspect(now, "a", "c", Gossip) // one confirmation leaves more than five periods
	}
}

// Next never names a time at which Expire does nothing, even if a suspicion ends before its recheck.
func TestNextReturnsWhenExpireIsDue(t *testing.T) {
	for _, mult := range []int{-1, 0, 1, 4} {
		tb := table("b", "c", "d")
		tb.cfg.SuspicionMult = mult
		c := tb.members.own["b"].Claim
		c.State, c.From = Suspect, "a"
		tb.Apply(time.Second, c, Own)
		for steps := 0; tb.members.own["b"].State == Suspect; steps++ {
			if now := tb.Next(); len(tb.Expire(now)) == 0 || steps > 50 {
				t.Fatalf("SuspicionMult %d: nothing is due at %v", mult, now)
			}
		}
	}
}

// After any sequence of inputs, ring, suspects and tombstones hold exactly the members in those states, and the ring is sorted.
func TestIndexesMatchTheMemberStates(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	tab, now := table(), time.Duration(0)
	for range 20000 {
		now += time.Duration(rng.IntN(1000)) * time.Millisecond
		c := claim(fmt.Sprint(rng.IntN(20)), State(1+rng.IntN(4)), uint32(rng.IntN(5)))
		c.Stamp.Boot = uint64(1 + rng.IntN(2))
		tab.Apply(now, c, Trust(rng.IntN(3)))
		tab.Expire(now)
		if rng.IntN(100) == 0 {
			tab.Distrust(now)
			tab.TakeBack(now, now)
		}
		live, suspects, buried := 0, 0, 0
		for _, m := range tab.members.own {
			live += btoi(m.State.Live())
			suspects += btoi(m.State == Suspect)
			buried += btoi(m.State > Suspect)
		}
		if len(tab.ring) != live || len(tab.suspects) != suspects || len(tab.tombstones) != buried {
			t.Fatalf("%d, %d, %d in the lists; %d live, %d suspect, %d gone", len(tab.ring), len(tab.suspects), len(tab.tombstones), live,
				suspects, buried)
		}
		if !slices.IsSorted(tab.places) || !slices.EqualFunc(tab.ring, tab.places, func(m *entry, at uint64) bool { return m.Place == at }) {
			t.Fatal("the ring is not sorted")
		}
	}
}

// With MaxMembers 100, the 101st tombstone evicts the first.
func TestTheOldestTombstoneIsEvicted(t *testing.T) {
	tab := table()
	for i := range 101 {
		tab.Apply(0, claim(fmt.Sprint(i), Alive, 1), Own)
		tab.Apply(0, claim(fmt.Sprint(i), Dead, 1), Own)
	}
	tab.Expire(0)
	if first, last := tab.View().Get("0").State, tab.View().Get("100").State; first != Unknown || last != Dead {
		t.Errorf("the first of 101 dead is %v, and the last is %v", first, last)
	}
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// The time of a refusal is postponed by a stall too.
func TestAStallPostponesTheDeadlineOfARefusingSuspect(t *testing.T) {
	tab := table("m", "a", "b")
	tab.Apply(0, claim("m", Suspect, 2), Own)
	tab.Refused(time.Second, "m")
	tab.Forgive(time.Minute+time.Second, time.Minute)
	if tab.Expire(time.Minute + 3*time.Second/2); tab.View().Get("m").State != Suspect {
		t.Errorf("it is %v before it could refute", tab.View().Get("m").State)
	}
}

// A node that listens on all interfaces learns its address from connections, and again when it becomes unreachable there.
func TestTheOwnAddressIsLearnedFromConnections(t *testing.T) {
	self := claim("self", Alive, 1)
	self.Addr = netip.MustParseAddrPort("0.0.0.0:7946")
	tab := New(Config{MaxMembers: 100}, self)
	for _, step := range []struct {
		to    string
		wrong bool
		want  string
	}{
		{"10.0.0.1", false, "10.0.0.1"},
		{"172.17.0.1", false, "10.0.0.1"}, // another interface
		{"127.0.0.1", true, "10.0.0.1"},
		{"10.0.0.2", true, "10.0.0.2"},
	} {
		if tab.Move(0, netip.MustParseAddr(step.to), step.wrong); tab.View().Self().Addr.Addr().String() != step.want {
			t.Errorf("after %+v the address is %v", step, tab.View().Self().Addr)
		}
	}
}

// A node that has left changes nothing, even after its own tombstone has expired.
func TestNoUpdateAfterLeaving(t *testing.T) {
	tab := table("a")
	tab.Leave(0)
	tab.Expire(2 * time.Hour)
	if c := tab.Update(3*time.Hour, []byte("meta")); c.News {
		t.Errorf("%+v", c)
	}
}

// An isolated node withholds its dead updates. It sends them later, for the members that still do not respond.
func TestAWithheldDeathIsDisseminatedAfterIsolation(t *testing.T) {
	tab := table("b", "c")
	tab.Distrust(time.Second)
	for tab.Next() < time.Minute {
		tab.Expire(tab.Next())
	}
	for _, change := range tab.TakeBack(time.Minute, time.Second) {
		there := change.Member.Name == "b"
		if got := tab.Met(time.Minute, change.Member.Claim, there); !got.News || got.Member.State.Live() != there || !there &&
			got.Member.From != "self" {
			t.Errorf("%s, which responds: %v: %+v", change.Member.Name, there, got)
		}
	}
	if len(tab.ring) != 2 || len(tab.tombstones) != 1 {
		t.Errorf("%d live, %d gone", len(tab.ring), len(tab.tombstones))
	}
}

// An isolation explains why a member did not respond, but not why it refused a connection.
func TestARefusalIsVerifiedAfterIsolation(t *testing.T) {
	tab := table("refusing", "silent")
	tab.Distrust(time.Second)
	tab.Refused(time.Second, "refusing")
	var probed []string
	for _, change := range tab.TakeBack(2*time.Second, time.Second) {
		if change.Check {
			probed = append(probed, change.Member.Name)
		}
	}
	if !slices.Equal(probed, []string{"refusing"}) || len(tab.suspects) > 0 {
		t.Errorf("%v are probed, and %d members are still suspect", probed, len(tab.suspects))
	}
}

func TestTheCauseOfADeathIsRecorded(t *testing.T) {
	tab := table("m")
	tab.Apply(time.Second, claim("m", Suspect, 2), Gossip)
	tab.Expire(time.Minute)
	if why, ok := tab.View().Verdict("m"); !ok || why.Start != time.Second || !slices.Equal(why.Accusers, []string{"accuser"}) {
		t.Errorf("recorded %+v, want the suspicion by accuser from 1s", why)
	}
}

// On memberlist's wire protocol, a dead entry of a push-pull names no accuser, and shows that no more confirmations will come.
func TestAnAccuserDoesNotWaitForConfirmationsThatItHasMissed(t *testing.T) {
	tab := table("m", "a", "b", "c", "d")
	tab.cfg.BelieveDeaths = true
	own, dead := claim("m", Suspect, 2), claim("m", Dead, 2)
	own.From, dead.From = "self", ""
	tab.Apply(time.Second, own, Own)
	tab.Apply(2*time.Second, dead, Exchange)
	for now := 2 * time.Second; now <= 7*time.Second; now += 100 * time.Millisecond {
		tab.Expire(now)
	}
	if state := tab.View().Get("m").State; state != Dead {
		t.Errorf("it is %v after the shortest timeout", state)
	}
}
