//go:build examples

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

// A service runs instances that respond with their names. A request takes the time in its parameter "takes".
type service struct {
	*testing.T
	nektontest.Network
	instances map[string]*instance
	client    *http.Client
	sick      atomic.Value // the name of the instance whose Check fails
}

func play(t *testing.T, f func(*service)) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{T: t, instances: map[string]*instance{}}
		s.Delay(nektontest.Link{}, time.Millisecond/4, 2*time.Millisecond)
		s.client = &http.Client{Transport: s.transport("client")}
		s.start("a", "b", "c")
		f(s)
	})
}

func (s *service) transport(host string) *http.Transport {
	transport := &http.Transport{DialContext: s.Host(host).Dial, MaxIdleConnsPerHost: 64}
	s.Cleanup(transport.CloseIdleConnections)
	return transport
}

func (s *service) start(names ...string) {
	for _, name := range names {
		l, err := s.Host(name).Listen("tcp", ":8080")
		if err != nil {
			s.Fatal(err)
		}
		c := nekton.Config{Name: name, Join: []string{"a", "b", "c", "d"}, Network: s.Host(name), Logger: slog.New(slog.DiscardHandler)}
		c.Check = func(context.Context) error {
			if s.sick.Load() == name {
				return errors.New("the disk is full")
			}
			return nil
		}
		in, err := start(c, l, s.transport(name), func(w http.ResponseWriter, r *http.Request) {
			takes, _ := time.ParseDuration(r.URL.Query().Get("takes"))
			time.Sleep(takes)
			fmt.Fprint(w, name)
		})
		if err != nil {
			s.Fatal(err)
		}
		s.Cleanup(func() { in.Kill(); in.server.Close() })
		s.instances[name] = in
	}
	time.Sleep(5 * time.Second)
}

// get sends a request to an instance, without a retry, and returns the name of the one that has served it.
func (s *service) get(through string, key int, takes time.Duration) string {
	response, err := s.client.Get(fmt.Sprintf("http://%s:8080/?key=%d&takes=%v", through, key, takes))
	if err != nil {
		s.Error(err)
		return ""
	}
	defer response.Body.Close()
	name, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		s.Errorf("key %d through %s: %s, %v", key, through, response.Status, err)
	}
	return string(name)
}

func TestARollingDeploymentFailsNoRequest(t *testing.T) {
	play(t, func(s *service) {
		s.Break(nektontest.Link{}, network.Fault{Lose: 0.1, Only: nektontest.UDP})
		var entry atomic.Value // the instance that the clients' load balancer has chosen
		entry.Store("c")
		ctx, cancel := context.WithCancel(s.Context())
		var requests sync.WaitGroup
		requests.Go(func() {
			key := 0
			for ; ctx.Err() == nil; key++ {
				key, takes := key, 20*time.Millisecond
				if key%20 == 0 {
					takes = 5 * time.Second // longer than the notice
				}
				requests.Go(func() { s.get(entry.Load().(string), key, takes) })
				time.Sleep(20 * time.Millisecond)
			}
			s.Logf("%d requests", key)
		})
		for _, step := range []struct{ old, successor string }{{"a", "d"}, {"b", "e"}, {"c", "f"}} {
			s.start(step.successor)
			entry.Store(step.successor)
			if err := s.instances[step.old].stop(); err != nil {
				s.Error(err)
			}
		}
		cancel()
		requests.Wait()
	})
}

func TestSuspectSickAndDrainingMembersGetNoRequests(t *testing.T) {
	for state, enter := range map[string]func(*service){
		"suspect":  func(s *service) { s.Split([]string{"c"}) },
		"sick":     func(s *service) { s.sick.Store("c"); time.Sleep(5 * time.Second) }, // the interval of Check
		"draining": func(s *service) { _ = s.instances["c"].Set("draining", true) },
	} {
		t.Run(state, func(t *testing.T) {
			play(t, func(s *service) {
				key := 0
				for s.get("a", key, 0) != "c" && !s.Failed() {
					key++
				}
				enter(s)
				time.Sleep(3 * time.Second)
				if listed := len(s.instances["a"].Members()); listed != 3 {
					s.Fatalf("a lists %d members", listed)
				}
				if first, second := s.get("a", key, 0), s.get("b", key, 0); first == "c" || first != second {
					s.Errorf("the key is served by %s and %s", first, second)
				}
			})
		})
	}
}

func TestARequestToADeadHostEnds(t *testing.T) {
	for _, isPooled := range []bool{false, true} {
		play(t, func(s *service) {
			key := 0
			for nekton.Owners(fmt.Sprint(key), backends(s.instances["a"].Node), 1)[0].Name != "c" {
				key++
			}
			if isPooled {
				s.get("a", key, 0)
			}
			s.Split([]string{"c"})
			s.client.Timeout = maxRequestTime + time.Second
			response, err := s.client.Get(fmt.Sprint("http://a:8080/?key=", key))
			if err != nil {
				s.Fatalf("with a pooled connection (%t): %v", isPooled, err)
			}
			defer response.Body.Close()
			if response.StatusCode != http.StatusBadGateway {
				s.Errorf("with a pooled connection (%t): %s", isPooled, response.Status)
			}
		})
	}
}
