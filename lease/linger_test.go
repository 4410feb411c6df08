package lease

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Some nodes restart, each followed by a pause of 2 s. Then a lingers, and something may happen a second later.
func TestLingerWaitsOnlyWhileItsVoteIsNeeded(t *testing.T) {
	const s = time.Second
	for _, test := range []struct {
		name              string
		voters, restarted string
		later             func(*election)
		want              time.Duration
	}{
		{"no voter has restarted", "a b c", "w", nil, 0},
		{"one of three has restarted", "a b c", "b", nil, 8 * s},
		{"its quiet period is almost over", "a b c", "b w w w", nil, 2 * s},
		{"its quiet period is over", "a b c", "b w w w w", nil, 0},
		{"one of five has restarted", "a b c d e", "b", nil, 0},
		{"two of five have restarted", "a b c d e", "b c", nil, 6 * s},
		{"this node has restarted", "a b c", "a", nil, 0},
		{"this node is no voter", "b c d", "b c", nil, 0},
		{"this node is the only voter", "a", "", nil, 0},
		{"the other voter is no quorum", "a b", "b", nil, 0},
		{"there are no voters", "", "", nil, 0},
		{"a needed voter leaves", "a b c", "b", func(e *election) { e.Terminate("c") }, s},
		{"a needed voter crashes", "a b c", "b", func(e *election) { e.Crash("c") }, s},
		{"a spare voter crashes", "a b c d e", "b c", func(e *election) { e.Crash("d") }, 8 * s},
		{"more voters restart", "a b c d e", "b c d", restartInTurn("e", "b"), MaxTerm},
		{"this node is closed", "a b c", "b", func(e *election) { e.Terminate("a") }, s},
		{"this node is killed", "a b c", "b", func(e *election) { e.Running()["a"].Kill() }, s},
	} {
		t.Run(test.name, func(t *testing.T) {
			elect(t, test.voters, "a b c d e w", func(e *election) {
				restartInTurn(strings.Fields(test.restarted)...)(e)
				a := e.Running()["a"]
				e.holds.Go(func() {
					began := time.Now()
					err := a.Linger(e.ctx)
					if took := time.Since(began); err != nil || took > MaxTerm || (took-test.want).Abs() > s/4 {
						t.Errorf("Linger returns %v after %v, want nil after %v", err, took, test.want)
					}
				})
				if test.later != nil {
					time.Sleep(s)
					test.later(e)
				}
				e.holds.Wait()
				synctest.Wait()
				if lines := e.log.Count("still voting"); lines > 1 || (lines == 1) != (test.want > 0) {
					t.Errorf("Linger logs %d lines for a wait of %v", lines, test.want)
				}
			})
		})
	}
}

func restartInTurn(names ...string) func(*election) {
	return func(e *election) {
		for _, name := range names {
			e.Restart(name)
			time.Sleep(2 * time.Second)
		}
	}
}

func TestLingerEndsWithItsContext(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		restartInTurn("b")(e)
		for _, limit := range []time.Duration{0, time.Second} {
			ctx, cancel := context.WithTimeout(e.ctx, limit)
			defer cancel()
			began := time.Now()
			err := e.Running()["a"].Linger(ctx)
			if took := time.Since(began); !errors.Is(err, context.DeadlineExceeded) || took != limit {
				t.Errorf("with a timeout of %v, Linger returns %v after %v", limit, err, took)
			}
		}
	})
}

func TestOnlyLingerDelaysAShutdown(t *testing.T) {
	elect(t, "a b c", "a b c", func(e *election) {
		restartInTurn("b")(e)
		a := e.Running()["a"]
		began := time.Now()
		e.must(e.Stop("a"))
		e.must(a.Linger(e.ctx))
		if took := time.Since(began); took > time.Second/10 {
			t.Errorf("Close and a Linger after it take %v", took)
		}
	})
}
