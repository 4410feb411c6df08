package main

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/shard"
	"github.com/nekton-go/nekton/status"
)

// evil is an XSS payload. If the page renders it as HTML, the page title changes.
const evil = `<img src=x onerror="document.title='hacked'">`

// After a process crashes, the dashboard shows which member failed and why.
func TestThePageTellsWhyAMemberIsGone(t *testing.T) {
	var nodes []*nekton.Node
	for _, name := range []string{"store-a", "store-b", "store-c", evil} {
		c := nekton.Config{Name: name, Listen: "127.0.0.1:0", Values: map[string]any{"zone": evil, "token": int64(1<<60 + 1)}}
		if len(nodes) > 0 {
			c.Join = []string{nodes[0].Report().Addr.String()}
		}
		node, err := nekton.Start(c)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Kill()
		nodes = append(nodes, node)
		if err := node.WaitJoined(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	server := httptest.NewServer(status.Handler(nodes[0]))
	defer server.Close()
	read(t, server.URL, func(r *reader) {
		r.do(screen{}.use(), chromedp.Navigate(r.url))
		r.sees("h1", "4 members")
		r.sees("#wrong", "No problems: all members agree")
		nodes[2].Kill()
		r.sees("h1", "1 failed")
		r.sees("[data-name=store-c]", "store-c, exited: failed according to 3 of 3")
		r.sees("#wrong", "Process exited: store-c (127.0.0.1:")
		r.do(click("#wrong button"))
		r.sees("#card h2", "store-c")
		r.sees("#story", "no ack received by")
		r.do(click("[data-name*=onerror]"))
		r.sees("#card h2", evil)
		r.sees("#values", evil)
		r.sees("#values", "1152921504606846977")
		if title, err := chromedp.Run(r.page, chromedp.Title()); err != nil || title == "hacked" {
			t.Errorf("the title is %q: %v", title, err)
		}
	})
}

// A crowd is a fake cluster of 200 members. One has exited, and a third of the members suspect another one.
type crowd []report.Member

func (c crowd) Inspect(_ context.Context, _ string, q report.Question) (report.Answer, error) {
	i := max(0, slices.IndexFunc(c, func(m report.Member) bool { return m.Name == q.Of }))
	if i == 100 {
		return report.Answer{}, report.ErrEnded
	}
	a := report.Answer{Name: c[i].Name, Addr: c[i].Addr, Time: time.Now(), Alive: len(c) - 1, Members: slices.Clone(c)}
	a.Members[100].State, a.Members[100].Since = report.Failed, time.Now()
	if i%3 == 1 {
		a.Members[150].State, a.Members[150].Since = report.Suspect, time.Now()
	}
	return a, nil
}

func TestThePageShows200Members(t *testing.T) {
	var c crowd
	for i := range 200 {
		at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 1, byte(i)}), 1)
		c = append(c, report.Member{Name: fmt.Sprintf("payments-7d9f8b6c5-%03d", i), Addr: at, State: report.Alive, Since: time.Now()})
	}
	server := httptest.NewServer(status.Handler(c))
	defer server.Close()
	read(t, server.URL, func(r *reader) {
		r.do(screen{phone: true, dark: true}.use(), chromedp.Navigate(r.url+"/#payments-7d9f8b6c5-007"))
		r.sees("h1", "200 members, 1 failed")
		r.sees("[data-name$='100']", "failed according to 199 of 199")
		r.sees("[data-name$='150']", "suspect according to 66 of 198")
		r.sees("#card h2", "payments-7d9f8b6c5-007")
	})
}

func TestThePageTellsWhyAKeyDoesNotRun(t *testing.T) {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", SingleProcess: true})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
	if err != nil {
		t.Fatal(err)
	}
	_ = group.SetKeys([]string{"mail", evil})
	go group.Serve(t.Context(), func(_ context.Context, key string, _ int64) error {
		if key == evil {
			return errors.New(evil)
		}
		return nil
	})
	server := httptest.NewServer(status.Handler(impatient{node}))
	defer server.Close()
	read(t, server.URL, func(r *reader) {
		r.do(screen{phone: true}.use(), chromedp.Navigate(r.url))
		r.sees("h1", "Failing key")
		r.sees("#groups h3", "Shard group queues: 1 of 2 keys run")
		r.sees("#groups tbody tr", "a"+"2"+"1"+"owner")
		r.sees("#groups .overdue", "calls on a fail: "+evil)
		r.do(chromedp.SendKeys(chromedp.CSS("#key"), evil+"\r"))
		r.sees("#key-state", "belongs to a, but has not run")
		r.holds(`!document.querySelector('img') && document.documentElement.scrollWidth <= document.documentElement.clientWidth`)
	})
}

// An impatient source reports every wait as overdue, which saves a test the time until then.
type impatient struct{ report.Source }

func (s impatient) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	a, err := s.Source.Inspect(ctx, address, q)
	for _, group := range a.Shards {
		for i := range group.Waits {
			group.Waits[i].Overdue = true
		}
	}
	return a, err
}
