package gossip_test

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A dialCounter is a host that counts the connections that it opens.
type dialCounter struct {
	nekton.Network
	to    string // if set, only connections to this address count
	dials atomic.Int64
}

func (c *dialCounter) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.to == "" || c.to == address {
		c.dials.Add(1)
	}
	return c.Network.Dial(ctx, network, address)
}

// emptyHosts returns the addresses of hosts that run no node, and so refuse connections.
func (s *sites) emptyHosts(count int) (addrs []string) {
	for i := range count {
		name := fmt.Sprint("empty", i)
		s.Host(name)
		addrs = append(addrs, s.AddAddress(name).String())
	}
	return addrs
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestManyRefusingSeedsCostInProportion(t *testing.T) {
	testkit.SkipIfShort(t)
	for api, start := range bothAPIs() {
		t.Run(api, func(t *testing.T) {
			cost := func(count int) (bytes uint64) {
				playSites(t, func(s *sites) {
					s.Delay(nektontest.Link{}, 10*time.Millisecond, 30*time.Millisecond)
					host := &dialCounter{Network: s.Host("a")}
					c := nekton.Config{Name: "a", Join: s.emptyHosts(count), Network: host, Logger: s.config.Logger}
					began := time.Now()
					ctx, cancel := context.WithTimeout(s.Context(), 5*time.Second)
					defer cancel()
					bytes = allocatedBy(func() {
						if n, ok := start(s, c).(*nekton.Node); ok {
							s.expect(fmt.Sprint(n.WaitJoined(ctx)), c.Join[count-1]+":7946: ")
						}
					})
					if took, dials := time.Since(began), int(host.dials.Load()); took > 5*time.Second || dials < count || dials > count+50 {
						s.Errorf("%s: %d seeds take %v and %d connections", api, count, took, dials)
					}
					s.Logf("%s: %d seeds take %v and %d kB", api, count, time.Since(began), bytes>>10)
				})
				return bytes
			}
			if few, many := cost(100), cost(300); many > 4*few {
				t.Errorf("%s: 100 seeds allocate %d kB, and 300 seeds %d kB", api, few>>10, many>>10)
			}
		})
	}
}

func TestSilentSeedsKeepTheirPace(t *testing.T) {
	playSites(t, func(s *sites) {
		host := &dialCounter{Network: s.Host("a")}
		seeds := s.emptyHosts(300)
		s.Split([]string{"a"})
		startNekton(s, nekton.Config{Name: "a", Join: seeds, Network: host, Logger: s.config.Logger})
		time.Sleep(20 * time.Second)
		if dials := host.dials.Load(); dials > 6*22 { // a turn each second, and two more in the first
			s.Errorf("%d connections in 20 s", dials)
		}
	})
}
