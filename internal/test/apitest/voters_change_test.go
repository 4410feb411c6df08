package apitest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// changing runs a test with the voters n0, n1 and n2, and round trips of 20 to 40 ms.
func changing(t *testing.T, size int, test func(*cluster)) {
	virtual(t, size, func(c *nekton.Config) { c.Voters = []string{"n0", "n1", "n2"} }, func(c *cluster) {
		c.Delay(nektontest.Link{}, 10*time.Millisecond, 20*time.Millisecond)
		time.Sleep(5 * time.Second)
		test(c)
	})
}

func (c *cluster) changeVoters(by int, timeout time.Duration, names string) error {
	ctx, cancel := context.WithTimeout(c.Context(), timeout)
	defer cancel()
	return c.nodes[by].ChangeVoters(ctx, strings.Fields(names)...)
}

// lacking returns the nodes that do not have a voter list.
func (c *cluster) lacking(voters string) (names []string) {
	for _, n := range c.nodes {
		if strings.Join(n.VoterList().Names, " ") != voters {
			names = append(names, n.Name())
		}
	}
	return slices.Sorted(slices.Values(names))
}

func (c *cluster) dropInboundTCP(name string) (heal func()) {
	return c.Firewall(nektontest.Link{To: name, OneWay: true, Only: nektontest.TCP})
}

// The change has six steps. Each run interrupts it a little later, until it completes in time.
func TestAnInterruptedChangeOfVotersCanBeRetriedAtOnce(t *testing.T) {
	testkit.SkipIfShort(t)
	const goal = "n3 n4 n5"
	interruptedAt, isComplete := map[string]bool{}, false
	for timeout := time.Duration(0); !isComplete && !t.Failed(); timeout += 35 * time.Millisecond {
		changing(t, 6, func(c *cluster) {
			err := c.changeVoters(0, timeout, goal)
			if isComplete = err == nil; !isComplete && !(errors.Is(err, nekton.ErrVoters) && errors.Is(err, context.DeadlineExceeded)) {
				c.Errorf("interrupted after %v: %v", timeout, err)
			}
			interruptedAt[fmt.Sprint(c.nodes[0].VoterList().Names)] = true
			if err := c.changeVoters(0, 2*time.Second, goal); err != nil || c.lacking(goal) != nil {
				c.Errorf("the retry after %v: %v; %v lack the new list", timeout, err, c.lacking(goal))
			}
			if time.Sleep(5 * time.Second); c.log.Count("quorum lost") > 0 {
				c.Errorf("an interruption after %v has cost a node its quorum", timeout)
			}
		})
	}
	if len(interruptedAt) < 6 {
		t.Errorf("the change was interrupted only at %v", interruptedAt)
	}
}

func TestAnInterruptedChangeOfVotersStopsAndAnotherNodeContinuesIt(t *testing.T) {
	const goal = "n3 n4 n5"
	changing(t, 6, func(c *cluster) {
		if err := c.changeVoters(0, 200*time.Millisecond, goal); err == nil {
			c.Fatal("the change was not interrupted")
		}
		if time.Sleep(6 * time.Second); len(c.lacking(goal)) != 6 {
			c.Error("the change has gone on after the call had returned")
		}
		if err := c.changeVoters(4, 2*time.Second, goal); err != nil || c.lacking(goal) != nil {
			c.Errorf("%v; %v lack the new list", err, c.lacking(goal))
		}
	})
}

func TestANonVoterCannotBlockAChangeOfVoters(t *testing.T) {
	const goal = "n0 n2 n3"
	for _, test := range []struct {
		name         string
		size, silent int // the nodes from n4 on
		fault        func(c *cluster, name string) (heal func())
	}{
		{"it accepts no TCP", 6, 1, (*cluster).dropInboundTCP},
		{"it has no path to the coordinator", 6, 1, func(c *cluster, name string) func() { return c.Cut(nektontest.Link{From: "n2", To: name}) }},
		{"there are more of them than calls at a time", 18, 10, (*cluster).dropInboundTCP},
	} {
		t.Run(test.name, func(t *testing.T) {
			changing(t, test.size, func(c *cluster) {
				var silent []string
				var heals []func()
				for _, n := range c.nodes[4:][:test.silent] {
					silent, heals = append(silent, n.Name()), append(heals, test.fault(c, n.Name()))
				}
				slices.Sort(silent)
				result := make(chan error, 1)
				go func() { result <- c.changeVoters(2, time.Hour, goal) }()
				c.until(2*time.Second, "all others have the new list", func() bool { return slices.Equal(c.lacking(goal), silent) })
				began, err := time.Now(), <-result
				if !errors.Is(err, nekton.ErrVoters) || !strings.Contains(err.Error(), fmt.Sprint(silent)) || time.Since(began) > 20*time.Second {
					c.Errorf("after %v: %v", time.Since(began), err)
				}
				if err := c.changeVoters(2, 3*time.Second, goal); !strings.Contains(fmt.Sprint(err), silent[0]) {
					c.Errorf("with a short deadline: %v", err)
				}
				for _, heal := range heals {
					heal()
				}
				if err := c.changeVoters(2, time.Minute, goal); err != nil || c.lacking(goal) != nil {
					c.Errorf("the call after the fault: %v; %v lack the new list", err, c.lacking(goal))
				}
			})
		})
	}
}

// A nil result means that all live members have the new list.
func TestAChangeOfVotersSucceedsIfANonVoterIsOnlyLate(t *testing.T) {
	const goal = "n0 n2 n3"
	for name, fault := range map[string]func(*cluster){
		"it is slow": func(c *cluster) {
			c.Delay(nektontest.Link{To: "n4", Only: nektontest.TCP}, 400*time.Millisecond, 500*time.Millisecond)
		},
		"it is repaired": func(c *cluster) { time.AfterFunc(5*time.Second, c.dropInboundTCP("n4")) },
		"its host fails": func(c *cluster) { c.Cut(nektontest.Link{To: "n4"}); c.nodes[4].Kill(); c.nodes = c.nodes[:4] },
	} {
		t.Run(name, func(t *testing.T) {
			changing(t, 5, func(c *cluster) {
				fault(c)
				if err := c.changeVoters(2, time.Minute, goal); err != nil || c.lacking(goal) != nil {
					c.Errorf("%v; %v lack the new list", err, c.lacking(goal))
				}
			})
		})
	}
}

func TestAChangeOfVotersWaitsForEveryLiveVoterAndNamesIt(t *testing.T) {
	for _, silent := range []string{"n1", "n3"} { // of the old list, and of the new one
		changing(t, 5, func(c *cluster) {
			c.dropInboundTCP(silent)
			err := c.changeVoters(2, time.Minute, "n0 n2 n3")
			if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "waiting for ["+silent+"]") {
				c.Errorf("got %v", err)
			}
			if changed := c.lacking("n0 n1 n2"); changed != nil {
				c.Errorf("%v have changed their list without %s", changed, silent)
			}
		})
	}
}
