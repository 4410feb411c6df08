package deployments

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
)

// A service is a load balancer in front of servers that start together, with it as their only seed.
type service struct {
	servers []string
	pick    func(client int) (server int)
	dials   atomic.Int32
}

// A serviceClient is a host whose connections to the balancer reach a server of the service.
type serviceClient struct {
	nekton.Network
	service *service
	index   int
}

func (c serviceClient) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if s := c.service; addr == balancer {
		s.dials.Add(1)
		addr = s.servers[s.pick(c.index)] + ":7946"
	}
	return c.Network.Dial(ctx, network, addr)
}

// start starts all servers within spread, and returns how long they then take to form one cluster.
func (s *service) start(t *testing.T, w worlds.World, spread, limit time.Duration) time.Duration {
	var network nektontest.Network
	w.Place(&network, s.servers...)
	var nodes []*nekton.Node
	for i, name := range s.servers {
		time.Sleep(rand.N(spread / time.Duration(len(s.servers))))
		n, err := nekton.Start(nekton.Config{
			Name: name, Join: []string{balancer}, Network: serviceClient{network.Host(name), s, i}, Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Kill)
		worlds.KeepChanging(t, n)
		nodes = append(nodes, n)
	}
	return testkit.Until(t, limit, tick, "the servers form one cluster", func() bool {
		return !slices.ContainsFunc(nodes, func(n *nekton.Node) bool { return len(n.Members()) < len(nodes) })
	})
}

// For its first second, the balancer happens to pair the servers. After that it takes them in rotation.
func TestClustersThatFormBehindABalancerMerge(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, w := range worlds.All() {
		t.Run(w.Name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &service{servers: slots(0, 6)}
				began := time.Now()
				s.pick = func(client int) int {
					if time.Since(began) < time.Second {
						return client ^ 1
					}
					return int(s.dials.Load()) % len(s.servers)
				}
				t.Log("whole after ", s.start(t, w, tick, 3*time.Second+15*w.Between[2]))
			})
		})
	}
}

// Each draw is five starts of each size and spread. With -v, the test prints the longest start, and the connections to the balancer.
func TestServersThatStartBehindARandomBalancerFormOneCluster(t *testing.T) {
	if *draws == 0 {
		t.Skip("set -draws")
	}
	for _, size := range []int{4, 6, 10, 20} {
		for _, spread := range []time.Duration{tick, 2 * time.Second} {
			var longest time.Duration
			var dials []int32
			for range 5 * *draws {
				synctest.Test(t, func(t *testing.T) {
					s := &service{servers: slots(0, size), pick: func(int) int { return rand.IntN(size) }}
					took := s.start(t, worlds.Zones(), spread, time.Minute)
					longest = max(longest, took)
					time.Sleep(3*time.Second - took)
					dials = append(dials, s.dials.Load())
				})
			}
			slices.Sort(dials)
			t.Logf("%d servers within %v: whole after at most %v, with a median of %d connections", size, spread, longest, dials[len(dials)/2])
			if longest > 3*time.Second {
				t.Error("want one cluster within 3 s")
			}
		}
	}
}
