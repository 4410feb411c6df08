package member

import (
	"net/netip"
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

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
