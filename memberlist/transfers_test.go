//go:build go1.25

package memberlist

import (
	"fmt"
	"io"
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

func TestPeersThatFreezeInATransferDoNotHoldUpAJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		seeds := l.startSeeds(1, largeState)
		for i := 2; i < 14; i++ {
			socket, err := l.Listen(hostAddr(i))
			if err != nil {
				t.Fatal(err)
			}
			defer socket.Close()
			seeds = append(seeds, hostAddr(i))
			go func() {
				if conn, err := socket.Accept(); err == nil {
					_, _ = io.CopyN(io.Discard, conn, 32<<10)
				}
			}()
		}
		began := time.Now()
		joined, err := l.start("new", 0, withState(largeState)).Join(seeds)
		if took := time.Since(began); joined != 1 || took > 2*stateTimeout {
			t.Errorf("joined %d in %v: %v", joined, took, err)
		}
	})
}

func TestShutdownEndsTheJoinsThatWaitForATurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		seeds, m := l.startSeeds(12, largeState), l.start("new", 0, withState(0))
		const runs = 600 * time.Millisecond
		time.AfterFunc(runs, func() { _ = m.Shutdown() })
		began := time.Now()
		if _, err := m.Join(seeds); err == nil || time.Since(began) > runs {
			t.Errorf("Join returns %v after %v", err, time.Since(began))
		}
	})
}
