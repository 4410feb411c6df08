package apitest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

func TestLeaseHintsAreHiddenFromTheApplication(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		holder, other := c.nodes[0], c.nodes[1]
		events := eventsOf(c, other, func() {
			holder.AnnounceLease("first", 1)(nil)
			time.Sleep(time.Second)
			holder.AnnounceLease("check", 2)
			time.Sleep(time.Second)
			_ = holder.Set("check", "mine")
			time.Sleep(time.Second)
			holder.AnnounceLease("third", 3)
		})
		if want := []string{"n0 joined", "n1 joined", "n0 updated: check"}; !slices.Equal(events, want) {
			t.Errorf("the events are %q, want %q", events, want)
		}
		m, _ := other.Member("n0")
		asJSON, _ := json.Marshal(m)
		shown := fmt.Sprint(m.Values(), m.Problem(), string(asJSON), other.Report().Members[0].Values)
		if strings.Contains(shown, "Token") || !strings.Contains(shown, "mine") || len(other.LeaseHints()) != 2 {
			t.Errorf("the application sees %q, and the hints %v", shown, other.LeaseHints())
		}
		if err := holder.Set("\x00lease 00", 1); !errors.Is(err, nekton.ErrReservedKey) {
			t.Errorf("Set of a reserved key returns %v", err)
		}
	})
}

func TestTheHighestTokenNamesTheHolder(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		name := strings.Repeat("\xff", 255) // the longest, and not UTF-8
		expect := func(holder string, token int64) {
			t.Helper()
			time.Sleep(time.Second)
			want := nekton.LeaseHint{Lease: name, Holder: holder, Token: token}
			for _, n := range c.nodes {
				if got, ok := n.LeaseHint(name); got != want || ok != (holder != "") || ok && !slices.Equal(n.LeaseHints(), []nekton.LeaseHint{want}) {
					t.Errorf("%s has %q with token %d, want %q with %d", n, got.Holder, got.Token, holder, token)
				}
			}
		}
		expect("", 0)
		endFirst, endSecond := c.nodes[2].AnnounceLease(name, 1), c.nodes[1].AnnounceLease(name, 2)
		expect("n1", 2)
		endThird := c.nodes[1].AnnounceLease(name, 3)
		endSecond(errors.New("noticed late"))
		endFirst(nil)
		expect("n1", 3)
		c.start(nil)
		expect("n1", 3)
		endThird(nil)
		expect("", 0)
	})
}

func TestAnUnchangedLeaseHintCostsNoTraffic(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		traffic := func() uint64 {
			time.Sleep(time.Minute)
			before := c.nodes[0].Stats()
			time.Sleep(5 * time.Minute)
			after := c.nodes[0].Stats()
			return after.BytesSent + after.TCPBytesSent - before.BytesSent - before.TCPBytesSent
		}
		without := traffic()
		c.nodes[0].AnnounceLease("job", 1)
		go func() {
			for range c.nodes[0].WatchLease(c.Context(), "job") {
			}
		}()
		if with := traffic(); with > without+without/10 {
			t.Errorf("the holder sends %d bytes in five minutes, and %d without a lease", with, without)
		}
	})
}

func TestAClosedNodeKnowsNoHolder(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		end := c.nodes[0].AnnounceLease("job", 1)
		time.Sleep(time.Second)
		time.AfterFunc(time.Second, c.nodes[1].Kill)
		hints := slices.Collect(c.nodes[1].WatchLease(context.Background(), "job"))
		time.Sleep(time.Second)
		if _, ok := c.nodes[1].LeaseHint("job"); ok || len(hints) != 1 || hints[0].Holder != "n0" {
			t.Errorf("the watch had %v; a holder is still known: %v", hints, ok)
		}
		c.start(nil)
		time.Sleep(time.Second)
		c.nodes[0].Kill()
		end(errors.New("the node is closed"))
		if time.Sleep(time.Second); c.log.Count("lease lost") != 1 {
			t.Errorf("want the loss of the lease in\n%s", strings.Join(c.log.Take(), ""))
		}
	})
}

func TestReportsListLeaseHolders(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.nodes[0].AnnounceLease("a", 1)
		c.nodes[1].AnnounceLease("b", 2)
		time.Sleep(time.Second)
		both := []report.Lease{{Name: "a", Holder: "n0", Token: 1}, {Name: "b", Holder: "n1", Token: 2}}
		for q, want := range map[report.Question][]report.Lease{
			{}: both, {NoValues: true}: both, {Summary: true, NoValues: true}: both[1:], {Stranger: true}: nil,
		} {
			if a, err := c.nodes[0].Inspect(c.Context(), "n1", q); err != nil || !slices.Equal(a.Leases, want) {
				t.Errorf("%+v: the leases are %v, %v; want %v", q, a.Leases, err, want)
			}
		}
		for i := range 1000 {
			c.nodes[0].AnnounceLease(fmt.Sprint("lock-", i), 3)
		}
		if a := c.nodes[0].Report(); len(a.Leases) != 1000 || !a.Truncated {
			t.Errorf("the report has %d of 1,002 leases; truncated: %v", len(a.Leases), a.Truncated)
		}
	})
}
