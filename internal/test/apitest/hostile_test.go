//go:build linux

package apitest

import (
	"bytes"
	"context"
	"encoding/gob"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// system is the network of the system as a nekton.Network, so that a recorder can wrap it.
type system struct{ net.Dialer }

func (system) Listen(network, addr string) (net.Listener, error) { return net.Listen(network, addr) }
func (system) ListenPacket(network, addr string) (net.PacketConn, error) {
	return net.ListenPacket(network, addr)
}
func (s system) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	return s.DialContext(ctx, network, addr)
}

// A hostile neighbour without the key attacks eight nodes on real sockets in every way that it can. No
// node suspects another one or uses more memory with time, and all count what they refuse.
//
//	NEKTON_HOSTILE=10m go test -run HostileNeighbour -timeout 0 -v .
func TestAHostileNeighbour(t *testing.T) {
	if file := os.Getenv("NEKTON_VICTIMS"); file != "" {
		beHostile(file)
	}
	lasts, err := time.ParseDuration(os.Getenv("NEKTON_HOSTILE"))
	if err != nil {
		t.Skip("NEKTON_HOSTILE says for how long")
	}
	tap := &recorder{Network: system{}}
	var nodes []*nekton.Node
	var victims struct {
		Addrs   []string
		Packets [][]byte
	}
	for i := range 8 {
		c := nekton.Config{Name: fmt.Sprint("n", i), Listen: "127.0.0.1:0", Join: victims.Addrs, Keys: [][]byte{old},
			Voters: []string{"n0", "n1", "n2"}, Logger: slog.New(slog.DiscardHandler)}
		if i == 0 {
			c.Network = tap
		}
		n, err := nekton.Start(c)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Kill()
		self, _ := n.Member(n.Name())
		nodes, victims.Addrs = append(nodes, n), append(victims.Addrs, self.Addr.String())
	}
	var last time.Duration
	sample := func(after time.Duration) {
		time.Sleep(after)
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		var use syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &use)
		cpu := time.Duration(use.Utime.Nano() + use.Stime.Nano())
		t.Logf("heap %.1f MB, %d goroutines, %.2f%% CPU", float64(m.HeapAlloc)/1e6, runtime.NumGoroutine(), 100*float64(cpu-last)/float64(after))
		last = cpu
	}
	sample(10 * time.Second)
	sample(30 * time.Second)
	tap.mu.Lock()
	for _, p := range tap.packets {
		victims.Packets = append(victims.Packets, p.data)
	}
	tap.mu.Unlock()
	before := nodes[1].Stats()
	var b bytes.Buffer
	file := filepath.Join(t.TempDir(), "victims")
	if err := gob.NewEncoder(&b).Encode(victims); err != nil || os.WriteFile(file, b.Bytes(), 0o600) != nil {
		t.Fatal(err)
	}
	neighbour := exec.Command(os.Args[0], "-test.run", "HostileNeighbour")
	neighbour.Env = append(os.Environ(), "NEKTON_VICTIMS="+file)
	if err := neighbour.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = neighbour.Process.Kill(); _ = neighbour.Wait() }()
	for range max(1, lasts/(30*time.Second)) {
		sample(30 * time.Second)
	}
	for _, n := range nodes {
		s := n.Stats()
		if s.Alive != 8 || s.Failed+s.Left+s.FalseAlarms > 0 || !s.InMajority || len(s.Refused) < 4 {
			t.Errorf("%s: %+v", n.Name(), s)
		}
	}
	t.Logf("refused %v, %d packets", nodes[1].Stats().Refused, nodes[1].Stats().PacketsReceived-before.PacketsReceived)
}

// beHostile sends old and damaged packets, and opens streams that send nothing or nonsense, until the
// process is killed.
func beHostile(file string) {
	var victims struct {
		Addrs   []string
		Packets [][]byte
	}
	b, err := os.ReadFile(file)
	if err != nil || gob.NewDecoder(bytes.NewReader(b)).Decode(&victims) != nil {
		panic(err)
	}
	elsewhere := net.IPv4(127, 0, 0, 66) // where no member lives
	streams, packets := net.Dialer{LocalAddr: &net.TCPAddr{IP: elsewhere}}, net.Dialer{LocalAddr: &net.UDPAddr{IP: elsewhere}}
	for _, addr := range victims.Addrs {
		for range 12 {
			go func() {
				for {
					conn, err := streams.Dial("tcp", addr)
					if err != nil {
						continue
					}
					first := []string{"", "\xc6\x01\x00\x00\x00", "\xc1\x00\x00\x10\x00", "GET / HTTP/1.1\r\n\r\n"}[rand.IntN(4)]
					_, _ = io.WriteString(conn, first)
					_ = conn.SetReadDeadline(time.Now().Add(2 * time.Second))
					_, _ = io.Copy(io.Discard, conn)
					_ = conn.Close()
					time.Sleep(100 * time.Millisecond)
				}
			}()
		}
	}
	for ; ; time.Sleep(time.Millisecond) {
		conn, err := packets.Dial("udp", victims.Addrs[rand.IntN(len(victims.Addrs))])
		if err != nil {
			continue
		}
		packet := bytes.Clone(victims.Packets[rand.IntN(len(victims.Packets))])
		switch rand.IntN(4) {
		case 0:
			packet[rand.IntN(len(packet))] ^= 1 << rand.IntN(8)
		case 1:
			packet = packet[:rand.IntN(len(packet))]
		case 2:
			packet[0] = byte(rand.Uint32())
		}
		_, _ = conn.Write(packet)
		_ = conn.Close()
	}
}
