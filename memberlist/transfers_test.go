package memberlist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

const (
	largeState   = 512 << 10
	stateTimeout = 2 * time.Second

	// At stateRate, in bytes per second, a link carries ten large states within stateTimeout.
	stateRate = 5 * largeState
)

func withState(size int) func(*Config) {
	state := make([]byte, size)
	return func(c *Config) {
		c.Delegate = large{newProgram(""), state}
		c.TCPTimeout, c.PushPullInterval, c.EnableCompression = stateTimeout, 0, false
	}
}

// startSeeds starts n nodes from host 1 on, each with a state of some size, and returns their addresses.
func (l *lan) startSeeds(n, size int) (addrs []string) {
	l.Break(network.Fault{Latency: time.Millisecond, Rate: stateRate})
	change := withState(size)
	for i := 1; i <= n; i++ {
		addrs = append(addrs, l.start(fmt.Sprint("n", i), i, change).LocalNode().Address())
	}
	return addrs
}

func TestJoinTransfersMoreStatesThanFitInOneTimeout(t *testing.T) {
	skipIfShort(t)
	for _, size := range []struct{ own, theirs int }{{0, largeState}, {largeState, 0}, {largeState, largeState}} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			seeds := l.startSeeds(16, size.theirs)
			if joined, err := l.start("new", 0, withState(size.own)).Join(seeds); joined != len(seeds) {
				t.Errorf("%+v: joined %d of %d: %v", size, joined, len(seeds), err)
			}
		})
	}
}

// A congested link can hold back every reply over TCP. Then only their packets show that the seeds are running.
func TestSeedsThatSendPacketsAreNotTakenForFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		seeds := l.startSeeds(8, 0)
		isReply := func(_, to *network.Host) bool { return to.Addr.String() == hostAddr(0) }
		time.AfterFunc(2*stateTimeout, l.Break(network.Fault{Only: network.Streams, Above: 1, Lose: 1, Between: isReply}))
		if joined, err := l.start("new", 0, withState(0)).Join(seeds); joined != len(seeds) {
			t.Errorf("joined %d of %d: %v", joined, len(seeds), err)
		}
	})
}

// freeze opens n ports from host 100 on, whose process stops after it has read the first bytes, and returns their addresses.
func (l *lan) freeze(n int) (addrs []string) {
	for i := 100; i < 100+n; i++ {
		socket, err := l.Listen(hostAddr(i))
		if err != nil {
			l.Fatal(err)
		}
		l.Cleanup(func() { _ = socket.Close() })
		addrs = append(addrs, hostAddr(i))
		go func() {
			if conn, err := socket.Accept(); err == nil {
				context.AfterFunc(l.Context(), func() { _ = conn.Close() })
				_, _ = io.CopyN(io.Discard, conn, 32<<10)
			}
		}()
	}
	return addrs
}

func TestFrozenPeersAddLittleTimeToAJoin(t *testing.T) {
	for _, k := range []struct {
		live, size int
		within     time.Duration
	}{
		{1, 0, stateTimeout},
		{1, largeState, stateTimeout * 3 / 2}, // the link may be the cause, so they get a ping
		{0, 0, stateTimeout * 3 / 2},
		{0, largeState, 12 * stateTimeout}, // as on memberlist: this is also how a congested link looks
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			seeds := append(l.freeze(12), l.startSeeds(k.live, k.size)...)
			began := time.Now()
			joined, err := l.start("new", 0, withState(k.size)).Join(seeds)
			if took := time.Since(began); joined != k.live || took > k.within+stateTimeout/4 {
				t.Errorf("%+v: joined %d in %v: %v", k, joined, took, err)
			}
		})
	}
}

// Behind an MTU black hole, the seeds answer pings and their transfers time out, just as on a congested link.
func TestSeedsThatAnswerOnlyPingsCostOneTimeoutMoreThanOnMemberlist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seeds, size = 6, 4000
		l := newLAN(t)
		addrs := l.startSeeds(seeds, size)
		l.Break(network.Fault{Above: 1300, Lose: 1})
		began := time.Now()
		joined, err := l.start("new", 0, withState(size)).Join(addrs)
		if took := time.Since(began); joined != 0 || took > (seeds+1)*stateTimeout+stateTimeout/4 {
			t.Errorf("joined %d in %v: %v", joined, took, err)
		}
	})
}

// Healthy seeds show that the link is fast. That rules out congestion only for a seed that has sent nothing, and the first segment of a
// large state can be small enough for an MTU black hole.
func TestBesideHealthySeedsOnlyTransfersThatBrokeOffAreRepeated(t *testing.T) {
	const healthy, broken = 5, 3
	for size, timeouts := range map[int]time.Duration{2000: 1, 20_000: 1 + broken} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			seeds := l.startSeeds(healthy+broken, size)
			isBroken := func(from, _ *network.Host) bool { return slices.Contains(seeds[healthy:], from.Addr.String()) }
			l.Break(network.Fault{Above: 1300, Lose: 1, Between: isBroken})

			began := time.Now()
			joined, err := l.start("new", 0, withState(0)).Join(seeds)
			if took := time.Since(began); joined != healthy || took.Round(stateTimeout) != timeouts*stateTimeout {
				t.Errorf("states of %d bytes: joined %d in %v: %v", size, joined, took, err)
			}
		})
	}
}

func TestFrozenPeersHoldUpNoRepetition(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		seeds := append(l.freeze(12), l.startSeeds(12, 0)...)
		l.Break(network.Fault{Only: network.Packets, Lose: 1})
		began := time.Now()
		joined, err := l.start("new", 0, withState(largeState)).Join(seeds)
		if took := time.Since(began); joined != 12 || took > 12*stateTimeout {
			t.Errorf("joined %d in %v: %v", joined, took, err)
		}
	})
}

func TestAQuickAnswerOfAnotherServiceDoesNotHideASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		seeds := append(l.startSeeds(4, 0), hostAddr(9))
		socket, err := l.Listen(hostAddr(9))
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		go func() {
			if conn, err := socket.Accept(); err == nil {
				_, _ = io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
				_, _ = io.Copy(io.Discard, conn)
			}
		}()
		l.Break(network.Fault{Rate: largeState, Between: func(_, to *network.Host) bool { return to.Addr.String() != hostAddr(9) }})
		if joined, err := l.start("new", 0, withState(largeState)).Join(seeds); joined != 4 {
			t.Errorf("joined %d: %v", joined, err)
		}
	})
}

// A counting program has a large state that begins with the number of states that it has merged.
type counting struct {
	*program
	merges atomic.Int32
}

func (c *counting) LocalState(bool) []byte {
	state := make([]byte, largeState)
	state[0] = byte(c.merges.Load())
	return state
}

func (c *counting) MergeRemoteState(state []byte, _ bool) {
	c.merges.Add(1)
	c.note("state after %d merges", state[0])
}

func TestARepeatedJoinSendsACurrentState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		l.Break(network.Fault{Latency: time.Millisecond, Rate: largeState})
		start := func(i int, c *counting) *Memberlist {
			return l.start(fmt.Sprint("n", i), i, func(config *Config) { withState(0)(config); config.Delegate = c })
		}
		heard := newProgram("")
		var seeds []string
		for i := 1; i <= 3; i++ {
			seeds = append(seeds, start(i, &counting{program: heard}).LocalNode().Address())
		}
		joined, err := start(0, &counting{program: newProgram("")}).Join(seeds)
		time.Sleep(time.Second)
		if joined != 3 || !heard.has("state after 2 merges") {
			t.Errorf("joined %d: %v; the seeds have heard %q", joined, err, heard.heard)
		}
	})
}

// A veto rejects every join.
type veto struct{ calls atomic.Int32 }

func (v *veto) NotifyMerge([]*Node) error { v.calls.Add(1); return errors.New("no") }

func TestARejectedJoinIsNotRepeated(t *testing.T) {
	for _, bySeeds := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			l, v := newLAN(t), new(veto)
			start := func(i int, rejects bool) *Memberlist {
				return l.start(fmt.Sprint("n", i), i, func(c *Config) {
					withState(largeState)(c)
					if rejects {
						c.Merge = v
					}
				})
			}
			start(1, bySeeds)
			start(2, bySeeds)
			_, err := start(0, !bySeeds).Join([]string{hostAddr(1), hostAddr(2)})
			if calls := v.calls.Load(); calls != 2 {
				t.Errorf("by the seeds (%t): %d calls of NotifyMerge: %v", bySeeds, calls, err)
			}
		})
	}
}

func TestShutdownEndsAJoinInEachOfItsPhases(t *testing.T) {
	for _, runs := range []time.Duration{stateTimeout / 2, stateTimeout * 3 / 2, stateTimeout * 5 / 2} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			seeds, m := append(l.startSeeds(6, 0), l.freeze(1)...), l.start("new", 0, withState(largeState))
			l.Break(network.Fault{Rate: largeState})
			time.AfterFunc(runs, func() { _ = m.Shutdown() })
			began := time.Now()
			if _, err := m.Join(seeds); time.Since(began) != runs {
				t.Errorf("Join returns %v after %v, and Shutdown came after %v", err, time.Since(began), runs)
			}
		})
	}
}
