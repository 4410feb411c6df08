package transport

import (
	"maps"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// noMembers makes every host a non-member.
func noMembers(netip.Addr) bool { return false }

// A member behind NAT looks like a non-member. On memberlist's wire protocol, it would not learn that a message was rejected.
func TestAHostWithoutAMemberMayUseAllFreeSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, StreamsConfig{Member: noMembers}, echo)
		defer p.close()
		var ended []<-chan error
		for range maxIncoming {
			ended = append(ended, p.begin(func(s *Stream) error {
				time.Sleep(2 * time.Second)
				return hello(s)
			}))
		}
		for _, e := range ended {
			if err := <-e; err != nil {
				t.Fatal(err)
			}
		}
		testkit.Expect(t, "rejected connections", p.b.Rejected(), 0)
	})
}

// A crowd is a server, and hosts that hold silent connections to it.
type crowd struct {
	*pair
	t     *testing.T
	hosts map[string]*Streams
	ended chan string // the host of each connection that has ended
}

// newCrowd starts the server. A member runs on the host 10.0.1.1.
func newCrowd(t *testing.T) *crowd {
	isMember := func(host netip.Addr) bool { return host.String() == "10.0.1.1" }
	p := newPair(t, StreamsConfig{Member: isMember}, linger)
	t.Cleanup(p.close)
	return &crowd{p, t, map[string]*Streams{}, make(chan string, 4*maxIncoming)}
}

// connect opens n connections from a host, one after the other.
func (c *crowd) connect(host string, n int) {
	if c.hosts[host] == nil {
		c.hosts[host] = NewStreams(listenIn(c.t, c.network, host+":7"), StreamsConfig{})
		c.t.Cleanup(func() { _ = c.hosts[host].Close() })
	}
	for range n {
		openInBackground(c.hosts[host], ap("10.0.0.2:7"), linger, func(error) { c.ended <- host })
		time.Sleep(time.Millisecond)
	}
}

// expectEvicted checks how many connections each host has lost.
func (c *crowd) expectEvicted(want map[string]int) {
	c.t.Helper()
	synctest.Wait()
	got := map[string]int{}
	for len(c.ended) > 0 {
		got[<-c.ended]++
	}
	if !maps.Equal(got, want) {
		c.t.Errorf("the hosts have lost %v connections, want %v", got, want)
	}
}

func TestANonMemberLosesItsSurplusFirst(t *testing.T) {
	const member, stranger, newcomer = "10.0.1.1", "10.0.2.1", "10.0.3.1"
	for name, test := range map[string]struct {
		strangers int // connections of the stranger; older ones of the member take the other slots
		from      string
		evicted   map[string]int
	}{
		"no surplus":                     {nonMemberSlots, newcomer, map[string]int{member: 10}},
		"a surplus of one":               {nonMemberSlots + 1, newcomer, map[string]int{stranger: 1, member: 9}},
		"a member connects":              {maxIncoming - 1, member, map[string]int{stranger: 10}},
		"another non-member connects":    {maxIncoming - 1, newcomer, map[string]int{stranger: 10}},
		"the same non-member floods":     {maxIncoming - 1, stranger, map[string]int{stranger: 10}},
		"the member holds most of all":   {nonMemberSlots + 10, member, map[string]int{stranger: 10}},
		"the non-member holds every one": {maxIncoming, member, map[string]int{stranger: 10}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCrowd(t)
				c.connect(member, maxIncoming-test.strangers)
				c.connect(stranger, test.strangers)
				c.expectEvicted(nil)

				c.connect(test.from, 10)
				c.expectEvicted(test.evicted)
			})
		})
	}
}

// All slots hold connections of a peer that wait for the application. They are busy, and cannot be evicted.
func TestBusyConnectionsKeepTheirSlotsUnlessTheyAreExempt(t *testing.T) {
	for name, test := range map[string]struct {
		prepare  func(*Stream)
		rejected uint64
	}{
		"after a read":     {func(s *Stream) { _, _ = s.Conn().Read(nil) }, 1},
		"after a write":    {func(s *Stream) { _, _ = s.Conn().Write(nil) }, 1},
		"exempt":           {func(s *Stream) { s.Exempt() }, 0},
		"no longer exempt": {func(s *Stream) { s.Exempt()() }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, StreamsConfig{Member: noMembers}, func(s *Stream) error {
					s.Prove()
					test.prepare(s)
					time.Sleep(time.Minute)
					return nil
				})
				defer p.close()
				for range maxIncoming {
					go p.a.OpenExempt(t.Context(), ap("10.0.0.2:7"), linger)
				}
				time.Sleep(2 * time.Second)
				ended := p.begin(linger)
				synctest.Wait()
				testkit.Expect(t, "rejected connections", p.b.Rejected(), test.rejected)
				testkit.Expect(t, "the new connection has ended", len(ended) > 0, test.rejected > 0)
			})
		})
	}
}

// In a burst, all connections have only just been accepted, and most are about to finish.
func TestANewConnectionWaitsBrieflyBeforeItEvictsAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		accepted := make(chan *Stream, maxIncoming)
		p := newPair(t, StreamsConfig{}, func(s *Stream) error {
			s.Prove()
			accepted <- s
			return linger(s)
		})
		defer p.close()
		connect := func() (*Stream, time.Duration) {
			began := time.Now()
			go p.a.OpenExempt(t.Context(), ap("10.0.0.2:7"), linger)
			s := <-accepted
			synctest.Wait()
			return s, time.Since(began)
		}
		var last *Stream
		for range maxIncoming {
			last, _ = connect()
		}
		for _, step := range []struct {
			name     string
			event    func(*Stream)
			wait     time.Duration
			rejected uint64
		}{
			{"a connection ends", func(s *Stream) { s.Conn().Close() }, time.Millisecond, 0},
			{"a connection becomes exempt", func(s *Stream) { s.Exempt() }, time.Millisecond, 0},
			{"no slot becomes free", func(*Stream) {}, slotWait, 1},
			{"the others have been idle for long enough", func(*Stream) {}, 0, 2},
		} {
			previous := last
			waited := time.Duration(0)
			time.AfterFunc(time.Millisecond, func() { step.event(previous) })
			last, waited = connect()
			testkit.Expect(t, step.name+": the wait", waited, step.wait)
			testkit.Expect(t, step.name+": evictions", p.b.Rejected(), step.rejected)
		}
	})
}
