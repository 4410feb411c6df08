//go:build go1.25

package memberlist

import (
	"log"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

func TestTheLogSaysThatThereAreTooManyMembers(t *testing.T) {
	out, w, at := new(strings.Builder), new(warnings), netip.MustParseAddrPort("10.0.0.1:1")
	core := swim.New(swim.Config{
		Self: member.Claim{Name: "a", Addr: at}, Wire: wirev1.Wire{}, Rand: rand.New(rand.NewPCG(1, 1)), MaxMembers: 1, Budget: 1400,
	})
	m := &Memberlist{core: core, log: slog.New(lines{to: log.New(out, "", 0)})}
	if m.look(w); out.Len() > 0 {
		t.Errorf("the log has %s", out)
	}
	for range 3 {
		core.Receive(0, at, &swim.Packet{Claims: []member.Claim{{Name: "b", Addr: at, State: member.Alive, Stamp: member.Stamp{Incarnation: 1}}}})
		m.look(w)
	}
	if n := strings.Count(out.String(), "[WARN] memberlist: member limit reached; ignoring additional members"); n != 1 {
		t.Errorf("%d warnings:\n%s", n, out)
	}
}
