package oracle

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// An original is a cluster of memberlist nodes, in a synctest bubble.
type original struct {
	began    time.Time
	network  *transport.Network
	nodes    map[string]*node
	observed history
	sent     atomic.Int64
}

func onMemberlist(t *testing.T, size, _ int, experiment func(cluster)) {
	synctest.Test(t, func(t *testing.T) {
		o := &original{began: time.Now(), network: transport.NewNetwork(), nodes: map[string]*node{}}
		o.network.Break(network.Fault{Latency: 200 * time.Microsecond, Delay: time.Millisecond}) // as in the simulator
		defer o.stop()
		for i := range size {
			o.start(t, i)
			time.Sleep(rand.N(4 * time.Second / time.Duration(size))) // so that the nodes' timers do not fire together
		}
		for _, n := range o.nodes { // a node that gossip has missed would wait for a periodic push-pull
			n.join(t)
		}
		time.Sleep(15 * time.Second)
		experiment(o)
	})
}

func addrOf(i int) string { return fmt.Sprintf("10.0.0.%d:7946", i+1) }

func (o *original) start(t *testing.T, i int) {
	socket, err := o.network.Listen(addrOf(i))
	if err != nil {
		t.Fatal(err)
	}
	n := &node{Transport: socket, cluster: o, name: name(i)}
	c := memberlist.DefaultLANConfig() // its intervals and multipliers are those of sim.LAN
	c.Name = n.name
	c.SuspicionMult = suspicionMult
	c.DisableTcpPings = true    // the papers' rules have none
	c.EnableCompression = false // so that ReadPacket can read the updates
	c.Transport = wire.New[memberlist.Packet](n)
	c.Delegate = n
	c.Events = n
	c.Logger = log.New(n, "", 0)
	if n.list, err = memberlist.Create(c); err != nil {
		t.Fatal(err)
	}
	o.nodes[n.name] = n
	n.join(t)
}

func (o *original) stop() {
	for _, n := range o.nodes {
		_ = n.list.Shutdown() // it returns no error
	}
	time.Sleep(time.Hour) // until all timers have fired
}

func (o *original) now() time.Duration  { return time.Since(o.began) }
func (o *original) run(d time.Duration) { time.Sleep(d) }
func (o *original) history() *history   { return &o.observed }
func (o *original) messages() int       { return int(o.sent.Load()) }

func (o *original) publish(member string) {
	n := o.nodes[member]
	n.version.Add(1)
	_ = n.list.UpdateNode(time.Nanosecond) // the update stays queued after this timeout
}

func (o *original) powerOff(member string) {
	host := o.nodes[member].LocalAddr()
	o.network.Cut(func(from, to netip.AddrPort) bool { return from == host || to == host })
}

func (o *original) lose(share float64) { o.network.Break(network.Fault{Lose: share}) }

func (o *original) loseFrom(member string, share float64) {
	host := o.nodes[member].LocalAddr()
	o.network.Break(network.Fault{Lose: share, Between: func(from, _ *network.Host) bool { return from.Addr == host }})
}

func (o *original) stall(members []string, d time.Duration) {
	for _, name := range members {
		o.nodes[name].resumes.Store(int64(o.now() + d))
	}
}

// A node is the socket, the delegates and the log of one memberlist.
type node struct {
	transport.Transport
	cluster *original
	name    string
	list    *memberlist.Memberlist
	version atomic.Int64 // of its metadata
	resumes atomic.Int64 // when its stall ends, on the cluster's clock
}

func (n *node) join(t *testing.T) {
	if _, err := n.list.Join([]string{addrOf(0)}); err != nil {
		t.Fatal(err)
	}
}

func (n *node) observe(k kind, of string) {
	n.cluster.observed.add(observation{n.cluster.now(), n.name, of, k})
}

// awaitResume blocks during a stall. As in the Lifeguard paper, a stalled node blocks before it sends and after it receives.
func (n *node) awaitResume() { time.Sleep(time.Duration(n.resumes.Load()) - n.cluster.now()) }

// ReadPacket also observes the suspicions that arrive, because no delegate reports them.
func (n *node) ReadPacket(b []byte) (int, netip.AddrPort, error) {
	size, from, err := n.Transport.ReadPacket(b)
	n.awaitResume()
	var p swim.Packet
	if (wirev1.Wire{}).ParsePacket(withoutChecksum(b[:size]), &p) == nil {
		for _, update := range p.Claims {
			if update.State == member.Suspect {
				n.observe(suspect, update.Name)
			}
		}
	}
	return size, from, err
}

// withoutChecksum removes the header with a CRC-32 that memberlist puts before a packet to a member.
func withoutChecksum(packet []byte) []byte {
	const hasCRC, header = 12, 5
	if len(packet) > header && packet[0] == hasCRC {
		return packet[header:]
	}
	return packet
}

func (n *node) WritePacket(b []byte, to netip.AddrPort) error {
	n.awaitResume()
	n.cluster.sent.Add(1)
	return n.Transport.WritePacket(b, to)
}

func (n *node) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	n.awaitResume()
	n.cluster.sent.Add(1)
	conn, err := n.Transport.Dial(ctx, to)
	return stallingConn{conn, n}, err
}

func (n *node) Accept() (net.Conn, error) {
	conn, err := n.Transport.Accept()
	return stallingConn{conn, n}, err
}

type stallingConn struct {
	net.Conn
	node *node
}

func (c stallingConn) Read(b []byte) (int, error) {
	defer c.node.awaitResume()
	return c.Conn.Read(b)
}

func (c stallingConn) Write(b []byte) (int, error) {
	c.node.awaitResume()
	return c.Conn.Write(b)
}

// Write observes the node's own suspicions in its log.
func (n *node) Write(line []byte) (int, error) {
	if match := failedProbe.FindSubmatch(line); match != nil {
		n.observe(suspect, string(match[1]))
	}
	return len(line), nil
}

var failedProbe = regexp.MustCompile(`Suspect (\S+) has failed`)

func (n *node) NotifyJoin(*memberlist.Node)     {}
func (n *node) NotifyLeave(m *memberlist.Node)  { n.observe(dead, m.Name) }
func (n *node) NotifyUpdate(m *memberlist.Node) { n.observe(updated, m.Name) }

func (n *node) NodeMeta(int) []byte             { return fmt.Append(nil, n.version.Load()) }
func (n *node) NotifyMsg([]byte)                {}
func (n *node) GetBroadcasts(int, int) [][]byte { return nil }
func (n *node) LocalState(bool) []byte          { return nil }
func (n *node) MergeRemoteState([]byte, bool)   {}
