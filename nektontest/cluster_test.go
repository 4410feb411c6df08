//go:build go1.25

package nektontest_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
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
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c", "d", "e")
		c.Crash("e") // and never comes back
		c.Start("f")
		c.RandomFaults(2, time.Hour, func() error { return nil })
	})
}
