package report_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/report"
)

func TestALoopbackListenIsOneFindingFromEitherSide(t *testing.T) {
	at := netip.MustParseAddrPort("127.0.1.1:7946")
	seed := func(addr string) report.Reply {
		return report.Reply{Answer: report.Answer{Name: "a", Addr: netip.MustParseAddrPort(addr), Joined: true, Alive: 1,
			Members: []report.Member{{Name: "a", State: report.Alive}}, Unmet: []report.Unmet{{Name: "b", Addr: at}}}}
	}
	joiner := report.Reply{Answer: report.Answer{Name: "b", Addr: at, Joined: true, Alive: 2, Unheard: true, Loopback: true,
		Members: []report.Member{{Name: "a", State: report.Alive, Path: report.NoPackets}, {Name: "b", State: report.Alive}}}}
	for name, test := range map[string]struct {
		nodes   []report.Reply
		isNamed bool
	}{
		"from the node":               {[]report.Reply{joiner, seed("10.0.0.1:7946")}, true},
		"from its seed":               {[]report.Reply{seed("10.0.0.1:7946")}, true},
		"the seed is on loopback too": {[]report.Reply{seed("127.0.0.1:7946")}, false},
	} {
		c := &report.Cluster{Nodes: test.nodes}
		if found := c.Findings(c); len(found) != 1 || strings.Contains(found[0].Do, "Config.Listen") != test.isNamed {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}
