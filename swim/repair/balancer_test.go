package repair

import (
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/swim/member"
)

// Two nodes meet at the same moment. The test counts the connections that both open in the following hour, beside the regular ones.
func TestOnlyALoadBalancerIsDialedAgainAfterAJoin(t *testing.T) {
	service := place(1)
	for name, test := range map[string]struct {
		seeds      []netip.AddrPort
		respondsAt netip.AddrPort
		want       int
	}{
		"a balancer":                    {places(1, 1), service, balancerTurns},
		"a balancer among stale seeds":  {places(1, 9), service, balancerTurns},
		"a balancer and a live member":  {[]netip.AddrPort{service, anyMember}, service, 0},
		"a live member":                 {[]netip.AddrPort{anyMember}, anyMember, 0},
		"a seed that has not responded": {places(1, 1), netip.AddrPort{}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			dials := 0
			for self, other := range map[string]string{"a": "bb", "bb": "a"} {
				r := newRig(t, Config{HealInterval: 6 * time.Second})
				r.list = table(self)
				r.Seeds(r.now, test.seeds)
				peer := table(other).View().Self().Claim
				peer.Stamp.Life = member.Life{Boot: 1}
				r.list.NoteSourceAddr(other, test.respondsAt)
				r.NoteChange(r.list.Apply(r.now, peer, member.Own), r.list.View())

				tried, lookUps := r.runQuickTurns(time.Hour)
				testkit.Expect(t, "look-ups", lookUps, 0)
				for _, addr := range tried {
					testkit.Expect(t, "the address", addr, service)
					dials++
				}
			}
			testkit.Expect(t, "connections", dials, test.want)
		})
	}
}
