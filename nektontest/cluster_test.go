package nektontest_test

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

func TestMembersCrashAndComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.WaitAgreed()
		time.Sleep(5 * time.Second) // crash detection needs the idle connections, which open after the join
		began := time.Now()
		c.Crash("b")
		c.WaitAgreed()
		if took := time.Since(began); took > time.Second {
			t.Errorf("a process that was killed is noticed after %v", took)
		}
		c.Start("b")
		c.Start("d")
		c.WaitAgreed()
	})
}

// A host that stands still is called dead, and is a member again when it goes on.
func TestAHostStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.WaitAgreed()
		c.Pause("b")
		time.Sleep(20 * time.Second)
		if members := c.Running()["a"].Members(); len(members) != 2 {
			t.Errorf("b stands still, and a lists %v", members)
		}
		if _, err := c.Running()["a"].Ask(t.Context(), "b", "topic", nil); err == nil {
			t.Error("b stands still, and answers")
		}
		c.Pause()
		c.WaitAgreed()
	})
}

// To a program on a host that stands still, the network is silent, so its questions end in time, and so does its Close.
func TestAProgramOnAHostThatStandsStillGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.WaitAgreed()
		c.Pause("a")
		defer time.AfterFunc(time.Minute, func() { c.Pause() }).Stop()
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Running()["a"].Ask(ctx, "b", "topic", nil); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > time.Second {
			t.Errorf("its question ends after %v: %v", time.Since(began), err)
		}
		began = time.Now()
		if err := c.Running()["a"].Close(); err == nil || time.Since(began) > 2*time.Second {
			t.Errorf("its Close ends after %v: %v", time.Since(began), err)
		}
	})
}

// Many programs take "the first of the members" for a leader. During a cut there are two.
func TestRandomFaultsFindABug(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{TB: t}
		done := make(chan struct{})
		go func() {
			defer close(done)
			c := nektontest.NewCluster(r, nekton.Start, "a", "b", "c")
			c.WaitAgreed()
			c.RandomFaults(1, time.Hour, func() error {
				leaders := 0
				for name, node := range c.Running() {
					if node.Members()[0].Name == name {
						leaders++
					}
				}
				if leaders > 1 {
					return errors.New("there are two leaders")
				}
				return nil
			})
		}()
		<-done
		for _, part := range []string{"seed 1, after ", ": there are two leaders", "pause [", "go test -run '^TestRandomFaultsFindABug$'"} {
			if !strings.Contains(r.failed, part) {
				t.Errorf("the failure does not say %q:\n%s", part, r.failed)
			}
		}
	})
}

// A recorder is a test that may fail.
type recorder struct {
	testing.TB
	failed string
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.failed = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func TestNektonAgreesAfterRandomFaults(t *testing.T) {
	testkit.SkipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c", "d", "e")
		c.Crash("e") // and never comes back
		c.Start("f")
		c.RandomFaults(2, time.Hour, func() error { return nil })
	})
}

// A buffering application flushes its writes in Close. It embeds the node, and so has a Kill method.
type buffering struct {
	*nekton.Node
	flushed *atomic.Int32
}

func (b buffering) Close() error {
	b.flushed.Add(1)
	return b.Node.Close()
}

func TestACrashCallsCloseUnlessOnCrashIsSet(t *testing.T) {
	var flushed atomic.Int32
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, func(config nekton.Config) (buffering, error) {
			n, err := nekton.Start(config)
			return buffering{n, &flushed}, err
		}, "a", "b")
		c.WaitAgreed()
		c.Crash("a")
		c.OnCrash = buffering.Kill
		c.Crash("b")
	})
	if flushed.Load() != 1 {
		t.Errorf("%d flushes, want only that of a", flushed.Load())
	}
}

func TestStopAndRestartAreGraceful(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.Delay(link{}, 10*time.Millisecond, 20*time.Millisecond)
		c.WaitAgreed()
		time.Sleep(5 * time.Second)
		events := make(chan string, 100)
		go func() {
			for e := range c.Running()["a"].Events(t.Context()) {
				if e.Kind == nekton.Gone {
					events <- fmt.Sprint(e.Member.Name, " ", e.Member.State)
				}
			}
		}()
		synctest.Wait()
		before := c.Running()["b"]
		if after := c.Restart("b"); after == before || after != c.Running()["b"] {
			t.Error("Restart does not return the new instance")
		}
		time.Sleep(5 * time.Second)
		if err := c.Stop("c"); err != nil {
			t.Error(err)
		}
		c.WaitAgreed()
		time.Sleep(time.Minute)
		if n := len(events); n != 2 || <-events != "b left" || <-events != "c left" {
			t.Errorf("a sees %d departures, want two graceful ones", n)
		}
		c.Cut(link{})
		if c.Stop("b") == nil {
			t.Error("Stop hides the error of Close")
		}
	})
}

func TestConnectedIsTheLargestGroupWithoutABrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c", "d")
		for _, test := range []struct {
			want   string
			inject func()
		}{
			{"abcd", func() { c.Silence(link{}); c.Drop(link{}, 0.5); c.Delay(link{}, time.Second, time.Second) }},
			{"bc", func() { c.Split([]string{"a", "d"}) }},
			{"acd", func() { c.Pause("b") }},
			{"bcd", func() { c.Cut(link{From: "a", To: "b"}); c.LimitMTU(link{From: "a", To: "c", OneWay: true}, 1000) }},
			{"abd", func() { c.Firewall(link{To: "c", OneWay: true, Only: nektontest.TCP}) }},
			{"a", func() { c.Cut(link{Only: nektontest.UDP}) }},
		} {
			test.inject()
			if got := strings.Join(c.Connected(), ""); got != test.want {
				t.Errorf("connected are %s, want %s", got, test.want)
			}
			c.Heal()
		}
	})
}

// history returns the faults that RandomFaults injects in the given time.
func history(t *testing.T, kinds nektontest.Kinds, duration time.Duration) string {
	r := &recorder{}
	synctest.Test(t, func(t *testing.T) {
		r.TB = t
		done, began := make(chan struct{}), time.Now()
		c := nektontest.NewCluster(r, nekton.Start, "a", "b", "c")
		go func() {
			defer close(done)
			c.Faults = kinds
			c.RandomFaults(1, duration+time.Second, func() error {
				if time.Since(began) < duration {
					return nil
				}
				return errors.New("time is up")
			})
		}()
		<-done
	})
	return r.failed
}

// A seed that a user has recorded keeps its meaning.
func TestTheDefaultFaultsOfASeedDoNotChange(t *testing.T) {
	const want = `
      7.2s  pause [c]
      7.4s  resume
     26.8s  partition [b] from the rest
     46.9s  pause [b]
     53.3s  heal the partition
     57.6s  resume
   2m59.5s  crash [c]
   3m34.7s  drop 23% of packets
   3m40.1s  pause [b]
   3m40.4s  resume
   3m46.1s  stop dropping packets
   4m51.1s  drop 6% of packets
   4m55.6s  start [c]
   5m43.3s  partition [a b c] from the rest
   5m43.7s  heal the partition
`
	if got := history(t, 0, 6*time.Minute); !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant:%s", got, want)
	}
}

func TestRandomFaultsInjectTheKindsThatAreAskedFor(t *testing.T) {
	for kind, want := range map[nektontest.Kinds]string{
		nektontest.Restarts:          `restart \w`,
		nektontest.Latency:           `delay \* <-> . by .*ms`,
		nektontest.BrokenLinks:       `cut \w <-> \w`,
		nektontest.OneWayCuts:        `cut . -> .`,
		nektontest.BlockedProtocols:  `firewall (UDP|TCP) \* <?-> \w`,
		nektontest.HostLoss:          `drop \d+% on \* <-> \w`,
		nektontest.SilentConnections: `silence the open connections on \* <-> \w`,
		nektontest.MTUBlackHoles:     `drop packets above \d+ bytes on .* <-> \w`,
	} {
		got := history(t, kind, 5*time.Minute)
		if !regexp.MustCompile(`time is up\n( *\S+  (end: )?` + want + `\n)+Run it again`).MatchString(got) {
			t.Errorf("want only %q:\n%s", want, got)
		}
	}
}

func TestNektonAgreesAfterFaultsOfAllKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c", "d")
		c.Faults, c.OnCrash = nektontest.AllFaults, (*nekton.Node).Kill
		go func() { // as a load generator would
			for range 10_000 {
				time.Sleep(100 * time.Millisecond)
				c.Running()
			}
		}()
		c.RandomFaults(3, 30*time.Minute, func() error { return nil })
		if got := c.Connected(); len(got) != 4 {
			t.Errorf("afterward, only %v are connected", got)
		}
	})
}

// A slowToClose needs ten seconds before it leaves, and counts its Close calls.
type slowToClose struct {
	*nekton.Node
	closes *atomic.Int64
}

var errUnsaved = errors.New("unsaved")

func (s slowToClose) Close() error {
	s.closes.Add(1)
	time.Sleep(10 * time.Second)
	return errors.Join(errUnsaved, s.Node.Close())
}

func TestShutdownsOverlap(t *testing.T) {
	var closes atomic.Int64
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, func(config nekton.Config) (slowToClose, error) {
			node, err := nekton.Start(config)
			return slowToClose{node, &closes}, err
		}, "a", "b", "c", "d")
		c.WaitAgreed()
		time.Sleep(5 * time.Second)
		began := time.Now()
		wait := c.Terminate("b")
		c.Terminate("c")
		c.Terminate("d")
		if running := c.Running(); len(running) != 1 || len(running["a"].Members()) != 4 {
			t.Errorf("during the shutdowns, %v are running", running)
		}
		time.Sleep(time.Second)
		c.Crash("d")
		c.Start("c") // once its predecessor has exited
		if err := wait(); !errors.Is(err, errUnsaved) || time.Since(began).Round(time.Second) != 10*time.Second {
			t.Errorf("after %v, the error is %v", time.Since(began), err)
		}
		c.WaitAgreed()
		if gone := c.Running()["a"].Gone(); len(gone) != 2 || gone[0].State != nekton.Left || gone[1].State != nekton.Failed {
			t.Errorf("gone are %v, want that b has left and d has failed", gone)
		}
		c.Terminate("a") // the end of the test waits for it
	})
	if closes.Load() != 5 {
		t.Errorf("five processes were closed %d times", closes.Load())
	}
}
