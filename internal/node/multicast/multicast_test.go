package multicast

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/nekton-go/nekton/swim/member"
)

// views returns the views of members that all list each other, by name.
func views(members, zones int) map[string]member.View {
	claim := func(i int) member.Claim {
		addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 7946)
		return member.Claim{Name: fmt.Sprint("n", i), Addr: addr, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}}
	}
	all := map[string]member.View{}
	for self := range members {
		list := member.New(member.Config{MaxMembers: members}, claim(self))
		for i := range members {
			list.Apply(0, claim(i), member.Own)
			list.SetZone(claim(i).Name, fmt.Sprint(i%zones))
		}
		all[claim(self).Name] = list.View()
	}
	return all
}

func TestEveryMemberGetsOneCopyWhicheverAreSlow(t *testing.T) {
	const members = 40
	rng := rand.New(rand.NewPCG(1, 1))
	for _, zones := range []int{1, 3, 7} {
		all := views(members, zones)
		for run := range 10 * members {
			slow := map[string]bool{}
			for _, i := range rng.Perm(members)[:run%(members+1)] {
				slow[fmt.Sprint("n", i)] = true
			}
			copies := map[string]int{"n0": 1}
			var relayAt func(string) Relay
			relayAt = func(name string) Relay {
				return Relay{
					View: all[name], Place: member.Hash(name), FanOut: FanOut,
					CanRelay: func(member.Member) bool { return true },
					IsSlow:   func(m member.Member) bool { return slow[m.Name] },
					Send: func(to member.Member, route Route) {
						if slow[name] && name != "n0" && len(slow) == 1 {
							t.Fatalf("%d zones: the only slow member relays to %s", zones, to.Name)
						}
						copies[to.Name]++
						relayAt(to.Name).Forward(route)
					},
				}
			}
			relayAt("n0").Originate()
			for name := range all {
				if copies[name] != 1 {
					t.Fatalf("%d zones, %d slow members: %s gets %d copies", zones, len(slow), name, copies[name])
				}
			}
		}
	}
}
