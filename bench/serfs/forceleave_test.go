package main

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/bench/either"
)

// A site is one side of a partition. Each of its processes has one agent.
type site []*process

func (s site) do(t *testing.T, what ...any) {
	t.Helper()
	if _, err := all(s, what...); err != nil {
		t.Fatalf("%v: %v", what, err)
	}
}

// separate blocks the traffic between two sites, and waits until each has declared the other failed.
func separate(t *testing.T, east, west site) {
	t.Helper()
	east.do(t, "block", west[0].addr, west[1].addr)
	west.do(t, "block", east[0].addr, east[1].addr)
	east.do(t, "alive", 2)
	west.do(t, "alive", 2)
	time.Sleep(5 * time.Second) // until memberlist has stopped gossiping to the failed members
}

func TestForceLeaveIsFinal(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	programs, err := either.Build(t.TempDir(), "serfs")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name     string
		programs [2]string // of each site
	}{
		{"nekton", [2]string{programs[1], programs[1]}},
		{"beside memberlist", programs},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv(firewallEnv, "1")
			var both site
			for i, prefix := range []string{"east-a", "east-b", "west-a", "west-b"} {
				p, err := startProcess(c.programs[i%2], prefix, 1, false)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(p.end)
				both = append(both, p)
			}
			east, west := both[:2], both[2:]
			both[1:].do(t, "join", both[0].addr)
			both.do(t, "alive", 4)

			separate(t, east, west)
			both.do(t, "block")
			both.do(t, "alive", 4) // a partition heals

			separate(t, east, west)
			for i := range east {
				east[:1].do(t, "force-leave", west[i].prefix+"0")
				west[:1].do(t, "force-leave", east[i].prefix+"0")
			}
			both.do(t, "listed", 2)
			both.do(t, "block")
			time.Sleep(13 * time.Second) // with reconnects, each site would have had two turns
			for _, p := range both {
				if listed, err := p.do("members"); listed != "2" || err != nil {
					t.Errorf("%s lists %s members, want 2: %v", p.prefix, listed, err)
				}
			}
		})
	}
}
