package report

import (
	"net/netip"
	"testing"
	"time"
)

func TestOnlyProcessesThatHaveMetHaveADuplicateName(t *testing.T) {
	here, there, now := netip.MustParseAddrPort("10.0.0.2:7946"), netip.MustParseAddrPort("10.0.0.3:7946"), time.Unix(1e9, 0)
	change := func(what string, at netip.AddrPort) Change {
		return Change{Time: now, Member: "n2", What: what, Addr: at}
	}
	for name, test := range map[string]struct {
		changes []Change
		want    string
	}{
		"two processes":                      {[]Change{change(Started, here), change(Rivalled, there)}, "n2"},
		"a conflict that was long ago":       {[]Change{{Time: now.Add(-time.Hour), Member: "n2", What: Rivalled}}, ""},
		"restarts at two addresses by turns": {[]Change{change(Joined, here), change(Restarted, there), change(Restarted, here)}, ""},
	} {
		if got := rivalOf(&Reply{Answer: Answer{Time: now, Changes: test.changes}}); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
