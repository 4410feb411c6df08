package report

import (
	"net/netip"
	"testing"
)

func TestOnlyProcessesThatEvictEachOtherHaveADuplicateName(t *testing.T) {
	here, there := netip.MustParseAddrPort("10.0.0.2:7946"), netip.MustParseAddrPort("10.0.0.3:7946")
	change := func(what string, at netip.AddrPort) Change { return Change{Member: "n2", What: what, Addr: at} }
	for name, test := range map[string]struct {
		changes []Change
		want    string
	}{
		"two processes": {[]Change{change(Joined, here), change(Restarted, there), change(Restarted, here)}, "n2"},
		"one container that gets its first address again": {[]Change{
			change(Joined, here), change(Left, here), change(Returned, there), change(Failed, there), change(Returned, here),
		}, ""},
	} {
		if got := rivalOf(&Reply{Answer: Answer{Changes: test.changes}}); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
