package main

import (
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/nekton-go/nekton/bench/internal/wire"
	dropin "github.com/nekton-go/nekton/memberlist"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/transport/network"
)

// A list is a node of either library.
type list interface {
	Join(seeds []string) (int, error)
	Shutdown() error
}

// A library starts a node with the LAN defaults, without compression and without periodic push-pulls.
type library func(socket transport.Transport, p program) (list, error)

func original(socket transport.Transport, p program) (list, error) {
	c := memberlist.DefaultLANConfig()
	c.Name, c.Transport, c.Delegate = socket.LocalAddr().String(), wire.New[memberlist.Packet](socket), p
	c.LogOutput, c.EnableCompression, c.PushPullInterval = io.Discard, false, 0
	return memberlist.Create(c)
}

func dropIn(socket transport.Transport, p program) (list, error) {
	c := dropin.DefaultLANConfig()
	c.Name, c.Transport, c.Delegate = socket.LocalAddr().String(), wire.New[dropin.Packet](socket), p
	c.LogOutput, c.EnableCompression, c.PushPullInterval = io.Discard, false, 0
	return dropin.Create(c)
}

// A setting is a node that joins seeds over a link of its own.
type setting struct {
	seeds       int
	own, theirs int // the sizes of the states, in bytes
	rate        int // bytes per second, in each direction
}

func (s setting) play(t *testing.T, joiner, seed library) (joined int, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute) // memberlist's goroutines outlive Shutdown
		n := transport.NewNetwork()
		isJoiner := func(h *network.Host) bool { return h.Addr.Addr().As4()[3] == 1 }
		n.Break(network.Fault{Latency: time.Millisecond})
		n.Break(network.Fault{Rate: s.rate, Between: func(from, to *network.Host) bool { return isJoiner(from) || isJoiner(to) }})

		var nodes []list
		var addrs []string
		start := func(l library, size int) {
			addrs = append(addrs, fmt.Sprintf("10.0.0.%d:7946", len(nodes)+1))
			socket, err := n.Listen(addrs[len(nodes)])
			if err != nil {
				t.Fatal(err)
			}
			node, err := l(socket, program{make([]byte, size), new(atomic.Int64)})
			if err != nil {
				t.Fatal(err)
			}
			nodes = append(nodes, node)
		}
		start(joiner, s.own)
		for range s.seeds {
			start(seed, s.theirs)
		}

		began := time.Now()
		joined, _ = nodes[0].Join(addrs[1:])
		took = time.Since(began)
		for _, node := range nodes {
			_ = node.Shutdown()
		}
	})
	return joined, took
}

// minRate is the slowest link of the sweep, in bytes per second. Below it, a list of 40 members takes so much of TCPTimeout that the state
// no longer fits. memberlist still reaches its first seeds there, because its list is short until it has joined them.
const minRate = 2500

// isCrowded reports whether the seeds' own push-pulls with the new member weigh as much as its joins, so that they can break some.
func (s setting) isCrowded() bool { return max(s.own, s.theirs) < 50e3 || s.rate < 10e3 }

// settings returns links on which one state takes from a fiftieth of TCPTimeout to more than all of it.
func settings() (all []setting) {
	seeds, sizes, seconds := []int{3, 16}, []int{50e3}, []float64{1, 4, 7}
	if os.Getenv("NEKTON_LONG") != "" {
		seeds, sizes, seconds = []int{2, 5, 16, 40}, []int{10e3, 50e3, 1e6}, []float64{0.2, 0.4, 1, 2, 4, 7, 12}
	}
	for _, n := range seeds {
		for _, size := range sizes {
			for _, takes := range seconds {
				rate := max(minRate, int(float64(size)/takes))
				all = append(all, setting{n, size, 0, rate}, setting{n, 0, size, rate}, setting{n, size, size, rate})
			}
		}
	}
	return all
}

func TestJoinReachesAsManySeedsAsWithMemberlist(t *testing.T) {
	for _, s := range settings() {
		t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) {
			want, usual := s.play(t, original, original)
			for name, seed := range map[string]library{"memberlist": original, "nekton": dropIn} {
				got, took := s.play(t, dropIn, seed)
				t.Logf("seeds on %s: %d in %v, and %d in %v with memberlist alone", name, got, took, want, usual)
				if got < want && (got == 0 || !s.isCrowded()) {
					t.Errorf("seeds on %s: joined %d, want %d", name, got, want)
				}
			}
		})
	}
}
