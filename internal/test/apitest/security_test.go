package apitest

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// A node can join while other hosts keep opening more connections than there are slots, and send nothing or too much.
func TestAJoinerGetsInBesideAFlood(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, keys := range [][][]byte{nil, {old}} {
		for _, flood := range []struct {
			hosts int
			first string // what each connection begins with
		}{{1, ""}, {1, "\xc6\x01\x00\x00\x00"}, {10, ""}, {10, "\xc6\x01\x00\x00\x00"}} {
			with := func(c *nekton.Config) { c.Keys = keys }
			virtual(t, 3, with, func(c *cluster) {
				ctx, cancel := context.WithCancel(c.Context())
				var attackers sync.WaitGroup
				defer attackers.Wait()
				defer cancel()
				for host := range flood.hosts {
					network := c.Host(fmt.Sprint("attacker", host))
					l, err := network.Listen("tcp", ":7946")
					if err != nil {
						c.Fatal(err)
					}
					defer l.Close()
					for range 1060 / flood.hosts {
						attackers.Go(func() {
							for ctx.Err() == nil {
								conn, err := network.Dial(ctx, "tcp", "n0:7946")
								if err != nil {
									return
								}
								_, _ = io.WriteString(conn, flood.first)
								stop := context.AfterFunc(ctx, func() { conn.Close() })
								_, _ = io.Copy(io.Discard, conn)
								stop()
								conn.Close()
								time.Sleep(100 * time.Millisecond)
							}
						})
					}
				}
				time.Sleep(5 * time.Second)
				joiner := c.start(with)
				soon, stop := context.WithTimeout(ctx, 2*time.Second)
				defer stop()
				if err := joiner.WaitJoined(soon); err != nil {
					c.Errorf("%d keys, %+v: %v", len(keys), flood, err)
				}
				if refused := c.nodes[0].Stats().Refused; refused["too many streams"] == 0 {
					c.Errorf("refused was %v", refused)
				}
			})
		}
	}
}

// On a network without UDP, a host without the key holds more connections open than a node can have. The
// node still has all its members, and takes in another one.
func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	with := func(c *nekton.Config) { c.Keys, c.Network = [][]byte{old}, withoutUDP{c.Network} }
	virtual(t, 3, with, func(c *cluster) {
		attacker, _ := attack(c)
		for range 4200 {
			conn, err := attacker.Dial(c.Context(), "tcp", "n0:7946")
			if err != nil {
				c.Fatal(err)
			}
			defer conn.Close()
			_, _ = io.WriteString(conn, "p")
		}
		c.start(with)
		c.until(2*time.Second, "it has joined", func() bool { return c.all(4) })
		time.Sleep(5 * time.Second)
		if s := c.nodes[0].Stats(); !c.all(4) || s.FalseAlarms > 0 || s.Refused["too many streams"] == 0 {
			c.Errorf("later: %v, %+v", c.nodes[0].Members(), s)
		}
	})
}

// The values of dead members are forgotten soon. So a host cannot fill the memory of all others by
// changing its name.
func TestTheDeadDoNotFillTheMemory(t *testing.T) {
	testkit.SkipIfShort(t)
	virtual(t, 3, nil, func(c *cluster) {
		heap := func() uint64 {
			var m runtime.MemStats
			runtime.GC()
			runtime.GC() // a sync.Pool is emptied by the second
			runtime.ReadMemStats(&m)
			return m.HeapAlloc >> 20
		}
		before, held := heap(), uint64(0)
		for i := range 10 {
			n := c.start(func(c *nekton.Config) { c.Name = fmt.Sprint("x", i) })
			_ = n.Set("key", make([]byte, nekton.MaxValue-10))
			time.Sleep(3 * time.Second)
			n.Kill()
			c.nodes = slices.Delete(c.nodes, 3, 4)
			held = heap()
		}
		time.Sleep(2 * time.Minute)
		if now := heap(); held < before+30 || now-before > (held-before)/2 {
			c.Errorf("ten dead members take %d MB, and then %d", held-before, now-before)
		}
		if gone := len(c.nodes[0].Gone()); gone != 10 {
			c.Errorf("%d are gone", gone)
		}
	})
}

// tableOf returns the table that a node without keys sends to any host that opens a stream.
func tableOf(c *cluster, from nekton.Network, node string) map[string]member.Claim {
	w := wirev2.New("")
	f := swim.Frame{Kind: swim.FrameOpen, Join: true}
	f.From.Claim = member.Claim{Name: "spy", Addr: netip.MustParseAddrPort("10.66.0.1:7"), State: member.Alive}
	conn, err := from.Dial(c.Context(), "tcp", node+":7946")
	if err != nil {
		c.Fatal(err)
	}
	defer conn.Close()
	b := w.AppendFrame(nil, &f)
	_, _ = conn.Write(append(binary.BigEndian.AppendUint32([]byte{0xc6}, uint32(len(b))), b...))
	head := make([]byte, 5)
	_, _ = io.ReadFull(conn, head)
	b = make([]byte, binary.BigEndian.Uint32(head[1:]))
	_, _ = io.ReadFull(conn, b)
	if err := w.ParseFrame(b, &f); err != nil {
		c.Fatal(err)
	}
	table := map[string]member.Claim{f.From.Name: f.From.Claim}
	for _, r := range f.Rows {
		table[r.Name] = r.Claim
	}
	return table
}

// An unencrypted packet names 2,500 strangers at an address where nobody answers. The node still has
// streams for members.
func TestStrangersTakeNotAllStreams(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.nodes[1].Handle("topic", func(nekton.Message) ([]byte, error) { return nil, nil })
		attacker, send := attack(c)
		n0 := tableOf(c, attacker, "n0")["n0"]
		p := swim.Packet{From: "n1", For: swim.InstanceHash(n0.Name, n0.Stamp.Life)}
		for i := range 2500 {
			p.Claims = append(p.Claims, member.Claim{Name: fmt.Sprint("x", i), Addr: netip.MustParseAddrPort("10.66.0.1:7"),
				State: member.Alive, Stamp: member.Stamp{Incarnation: 1}})
		}
		send(wirev2.New("").AppendPacket(nil, &p), n0.Addr)
		for range 20 {
			time.Sleep(300 * time.Millisecond)
			ctx, cancel := context.WithTimeout(c.Context(), time.Second)
			if _, err := c.nodes[0].Ask(ctx, "n1", "topic", nil); err != nil {
				c.Fatal(err)
			}
			cancel()
		}
	})
}

// An unencrypted packet publishes a value for another member, at the highest possible version. The
// next value of the owner replaces it.
func TestNobodyPublishesForOthersForLong(t *testing.T) {
	virtual(t, 5, func(c *nekton.Config) { c.Values = map[string]any{"port": 1} }, func(c *cluster) {
		attacker, send := attack(c)
		table := tableOf(c, attacker, "n0")
		n0, n1 := table["n0"], table["n1"]
		delta := fields.Append([]byte{'d'}, "n1")
		for _, n := range []uint64{n1.Stamp.Generation, n1.Stamp.Boot, 1 << 40, math.MaxUint64} {
			delta = binary.AppendUvarint(delta, n)
		}
		delta = binary.BigEndian.AppendUint64(append(delta, 1), 1)
		delta = append(binary.AppendUvarint(fields.Append(delta, "port"), math.MaxUint64), 2, 99) // one byte, and no deletion
		forged := swim.Packet{From: "n1", For: swim.InstanceHash(n0.Name, n0.Stamp.Life), Pieces: [][]byte{delta}}
		send(wirev2.New("").AppendPacket(nil, &forged), n0.Addr)
		time.Sleep(time.Second)
		_ = c.nodes[1].Set("port", 2)
		c.until(20*time.Second, "all read what it publishes", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool { return read[int](n, c.nodes[1], "port") != 2 })
		})
	})
}

// Who announces more than a stream may bring is counted and named, as everybody whom the node refuses.
func TestAFrameThatIsTooLongIsCounted(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		host, _ := attack(c)
		conn, err := host.Dial(c.Context(), "tcp", "n0:7946")
		if err != nil {
			c.Fatal(err)
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "\xc6\xff\xff\xff\xff")
		_, _ = io.Copy(io.Discard, conn)
		synctest.Wait()
		told := c.log.Count("metadata exceeds this node's limit")
		if refused := c.nodes[0].Stats().Refused; refused["too long for a stream"] != 1 || told != 1 {
			c.Errorf("refused is %v, and the log says so %d times", refused, told)
		}
	})
}

// A node with Config.Networks lists no member from elsewhere, even if other members list it.
func TestMembersComeFromTheNetworksOfTheConfig(t *testing.T) {
	strict := func(c *nekton.Config) {
		if c.Name == "n0" {
			c.Networks = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")} // n0, n1 and n2
		}
	}
	virtual(t, 3, strict, func(c *cluster) {
		for _, seed := range []string{"n0", "n1"} {
			c.start(func(c *nekton.Config) { c.Join = []string{seed} })
		}
		time.Sleep(20 * time.Second)
		if here, there := len(c.nodes[0].Members()), len(c.nodes[1].Members()); here != 3 || there != 4 {
			c.Errorf("the strict node knows %d members, and another one %d", here, there)
		}
		if refused := c.nodes[0].Stats().Refused; refused["another network"] == 0 {
			c.Errorf("refused was %v", refused)
		}
		if c.log.Count("its Config.Networks may exclude this node") == 0 {
			c.Error("the log of who is kept out does not say why")
		}
	})
}

// An attacker on the path can send unencrypted refusals in the name of others. The refused node goes on trying.
func TestAForgedRefusalEndsNothing(t *testing.T) {
	with := func(c *nekton.Config) { c.Keys = [][]byte{old} }
	virtual(t, 3, with, func(c *cluster) {
		liar, err := c.Host("liar").Listen("tcp", ":7946")
		if err != nil {
			c.Fatal(err)
		}
		defer liar.Close()
		go func() {
			for reason := byte(0); ; reason++ {
				conn, err := liar.Accept()
				if err != nil {
					return
				}
				_, _ = conn.Write([]byte{0xc1, 0, 0, 0, 1, reason})
				conn.Close()
			}
		}()
		n := c.start(func(c *nekton.Config) { with(c); c.Join = []string{"liar"} })
		time.Sleep(10 * time.Second)
		if err := c.nodes[0].Close(); err != nil {
			c.Error(err)
		}
		liar.Close()
		c.nodes = c.nodes[1:]
		host := c.Host("liar")
		c.start(func(c *nekton.Config) { with(c); c.Name, c.Join, c.Network = "honest", []string{"n1"}, host })
		c.until(10*time.Second, "it has joined", func() bool { return len(n.Members()) == 4 })
	})
}

// Without keys, anybody can send a message under any name. The name stays text that changes no terminal.
func TestNamesInMessagesArePrintable(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		var mu sync.Mutex
		heard := map[string]int{}
		for _, n := range c.nodes {
			n.Handle("topic", func(m nekton.Message) ([]byte, error) {
				mu.Lock()
				defer mu.Unlock()
				heard[m.From]++
				return nil, nil
			})
		}
		attacker, send := attack(c)
		n0 := tableOf(c, attacker, "n0")["n0"]
		name := "\x1b[2Jx\nn1 has failed \xff"
		f := swim.Frame{Kind: swim.FrameMessage, Name: "n0", Life: n0.Stamp.Life, State: []byte("\x05topicbody")}
		f.From.Claim = member.Claim{Name: name, Addr: netip.MustParseAddrPort("10.66.0.1:7"), State: member.Alive}
		conn, err := attacker.Dial(c.Context(), "tcp", "n0:7946")
		if err != nil {
			c.Fatal(err)
		}
		b := wirev2.New("").AppendFrame(nil, &f)
		_, _ = conn.Write(append(binary.BigEndian.AppendUint32([]byte{0xc6}, uint32(len(b))), b...))
		_, _ = io.Copy(io.Discard, conn)
		conn.Close()
		piece := append(binary.BigEndian.AppendUint64([]byte{3, 0}, 7), 1, 0, 0) // the first message of a sequence
		piece = append(binary.BigEndian.AppendUint64(piece, 0), byte(len(name)))
		piece = append(append(piece, name...), "\x05topicbody"...)
		forged := swim.Packet{From: "zz", For: swim.InstanceHash("n0", n0.Stamp.Life), Pieces: [][]byte{piece}}
		send(wirev2.New("").AppendPacket(nil, &forged), n0.Addr)
		time.Sleep(10 * time.Second)
		mu.Lock()
		defer mu.Unlock()
		if quoted := strconv.Quote(name); len(heard) != 1 || heard[quoted] < 2 {
			c.Errorf("handlers were called for %v", heard)
		}
	})
}

// A node that others cannot reach, and so do not list, can still ask them, and send to all.
func TestMessagesOfAnUnreachableNodeArrive(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		heard := make(chan string, 10)
		for _, n := range c.nodes {
			n.Handle("topic", func(m nekton.Message) ([]byte, error) {
				heard <- m.From + string(m.Body)
				return []byte("yes"), nil
			})
		}
		lost := c.start(func(c *nekton.Config) { c.Advertise = "n2:99" })
		c.until(10*time.Second, "it knows a member", func() bool { return len(lost.Members()) > 1 })
		if _, listed := c.nodes[0].Member("n2"); listed {
			c.Error("n0 can reach it")
		}
		if answer, err := lost.Ask(c.Context(), "n0", "topic", []byte(" asks")); string(answer) != "yes" {
			c.Errorf("the answer is %q, %v", answer, err)
		}
		if got := <-heard; got != "n2 asks" {
			c.Errorf("n0 has heard %q", got)
		}
		if err := lost.Broadcast("topic", []byte(" tells all")); err != nil {
			c.Error(err)
		}
		time.Sleep(2 * time.Second)
		if len(heard) != 2 || <-heard != "n2 tells all" {
			c.Errorf("%d members have heard the broadcast", len(heard))
		}
	})
}

// A tap keeps what a node sends: packets, and what it writes on streams.
type tap struct {
	nekton.Network
	mu               sync.Mutex
	packets, streams [][]byte
}

func (t *tap) keep(list *[][]byte, b []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*list = append(*list, bytes.Clone(b))
}

func (t *tap) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	return t.Network.(transport.Resolver).LookupNetIP(ctx, network, host)
}

func (t *tap) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := t.Network.ListenPacket(network, address)
	return &tappedPackets{conn, t}, err
}

func (t *tap) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := t.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &tappedStream{conn, t}, nil
}

type tappedPackets struct {
	net.PacketConn
	tap *tap
}

func (c *tappedPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	c.tap.keep(&c.tap.packets, b)
	return c.PacketConn.WriteTo(b, to)
}

type tappedStream struct {
	net.Conn
	tap *tap
}

func (c *tappedStream) Write(b []byte) (int, error) {
	c.tap.keep(&c.tap.streams, b)
	return c.Conn.Write(b)
}

// An attacker without a key can record what a node sends, and send it to all others later, after they
// have got another key. No handler gets a message twice.
func TestARecordedMessageIsTakenByNobodyElse(t *testing.T) {
	tapped, calls := new(tap), atomic.Int32{}
	virtual(t, 5, func(c *nekton.Config) {
		c.Keys = [][]byte{old}
		if c.Name == "n0" {
			tapped.Network, c.Network = c.Network, tapped
		}
	}, func(c *cluster) {
		for _, n := range c.nodes {
			n.Handle("topic", func(nekton.Message) ([]byte, error) { calls.Add(1); return nil, nil })
		}
		if err := c.nodes[0].Broadcast("topic", nil); err != nil {
			c.Fatal(err)
		}
		if _, err := c.nodes[0].Ask(c.Context(), "n1", "topic", nil); err != nil {
			c.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		for _, n := range c.nodes {
			if err := n.SetKeys(old, fresh); err != nil {
				c.Fatal(err)
			}
		}
		tapped.mu.Lock()
		packets, streams := tapped.packets, tapped.streams
		tapped.mu.Unlock()
		attacker, send := attack(c)
		for _, m := range c.nodes[0].Members() {
			for _, b := range packets {
				send(b, m.Addr)
			}
			for _, b := range streams {
				conn, err := attacker.Dial(c.Context(), "tcp", m.Addr.String())
				if err != nil {
					c.Fatal(err)
				}
				_, _ = conn.Write(b)
				time.Sleep(100 * time.Millisecond)
				_ = conn.Close()
			}
		}
		time.Sleep(time.Minute)
		if n := calls.Load(); n != 5 {
			c.Errorf("a broadcast to four and a question were handled %d times", n)
		}
	})
}
