//go:build go1.25

package main

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestTheFailedKeepTheirShardsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		wants := func(when string, want ...string) {
			t.Helper()
			for _, name := range []string{"a", "b"} {
				var got []string
				for _, m := range candidates(c.Running()[name], time.Minute) {
					got = append(got, m.Name)
				}
				if slices.Sort(got); !slices.Equal(got, want) {
					t.Errorf("%s, the shards belong to %v, as %s says", when, got, name)
				}
			}
		}
		c.WaitAgreed()
		c.Crash("c")
		time.Sleep(50 * time.Second)
		wants("soon after a crash", "a", "b", "c")
		c.Start("c")
		time.Sleep(2 * time.Minute)
		wants("after a restart", "a", "b", "c")
		c.Crash("c")
		time.Sleep(2 * time.Minute)
		wants("long after a crash", "a", "b")
		c.Start("c")
		c.WaitAgreed()
		if err := c.Running()["c"].Close(); err != nil {
			t.Error(err)
		}
		wants("after a graceful leave", "a", "b")
	})
}

// The only member is replaced by a newer process with its name, and releases its shards.
func TestWhoHasLostItsNameGivesUpItsShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a")
		ctx, stop := context.WithCancel(t.Context())
		ended, mine := make(chan bool), 0
		go func() {
			defer close(ended)
			work(ctx, c.Running()["a"], time.Minute, func(_ int, is bool) { mine += map[bool]int{true: 1, false: -1}[is] })
		}()
		time.Sleep(time.Second)
		rival, err := nekton.Start(nekton.Config{Name: "a", Join: []string{"a"}, Network: c.Host("rival")})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		stop()
		if <-ended; mine != 0 {
			t.Errorf("it goes on with %d", mine)
		}
		rival.Kill()
	})
}

func TestAMemberThatJoinsLaterLetsTheFailedKeepTheirShards(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
		c.WaitAgreed()
		time.Sleep(5 * time.Second) // from now on, a crash is detected at once
		c.Crash("c")
		time.Sleep(10 * time.Second)
		late := c.Start("d")
		if err := late.WaitJoined(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, want := range []int{4, 3} { // c keeps its shards until 15 s after its crash
			if got := candidates(late, 15*time.Second); len(got) != want {
				t.Errorf("the shards belong to %v, want %d members", got, want)
			}
			time.Sleep(6 * time.Second)
		}
	})
}
