package memberlist

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestTheAlternativesToAGuessedAddress(t *testing.T) {
	parse := func(list string) (ips []netip.Addr) {
		for _, word := range strings.Fields(list) {
			ips = append(ips, netip.MustParseAddr(word))
		}
		return ips
	}
	// The chosen address is the first one.
	for name, c := range map[string]struct{ onDefaultInterface, elsewhere, want string }{
		"a private default route and Docker":   {"10.0.0.5 fd00::5 fe80::5", "172.17.0.1", "[]"},
		"two subnets on the default interface": {"192.168.0.5 10.0.0.5", "172.17.0.1", "[10.0.0.5]"},
		"a public address and a VPN":           {"11.0.0.5", "100.101.1.5", "[100.101.1.5]"},
		"two networks without a default route": {"", "192.168.0.5 10.0.0.5", "[10.0.0.5]"},
		"one network without a default route":  {"", "192.168.0.5 fe80::5", "[]"},
	} {
		all := parse(c.onDefaultInterface + " " + c.elsewhere)
		if got := fmt.Sprint(alternatives(all[0], parse(c.onDefaultInterface), all)); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
