package nekton

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/test/leak"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
)

func TestMain(m *testing.M) { leak.Main(m) }

// Meet makes members of processes that do not exist, as if each had just answered.
func (n *Node) Meet(count int) {
	n.engine.Do(func(now time.Duration, node *node.Node) {
		for i := range count {
			at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 7946)
			f := swim.Frame{Kind: swim.FrameAck}
			f.From.Claim = member.Claim{Name: fmt.Sprint("member-", i), Addr: at, State: member.Alive,
				Stamp: member.Stamp{Life: member.Life{Boot: 1}, Incarnation: 1}}
			node.Frame(now, &swim.Dial{To: at}, &f)
		}
	})
}

// ProtocolOf returns the settings of the protocol core for a Timing, with the defaults applied.
func ProtocolOf(t Timing) any { return t.protocol() }

// StartWithMaxMembers is Start with another bound on listed and remembered members.
func StartWithMaxMembers(c Config, maxMembers int) (*Node, error) {
	protocol := c.Timing.protocol()
	protocol.MaxMembers = maxMembers
	return start(c, protocol)
}
