package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

// A shop is a simulated cluster whose first five members vote. A partition cuts off two of every five members.
type shop struct {
	members     []report.Member
	partitioned atomic.Bool
	down        atomic.Bool // no member responds
}

func newShop(size int) *shop {
	s := new(shop)
	for i := range size {
		s.members = append(s.members, report.Member{
			Name: fmt.Sprintf("payments-7d9f8b6c5-%03d", i), Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 1, byte(i)}), 7946),
			State: report.Alive, Since: time.Now(), Release: "v1.2.3", RoundTrip: 1500 * time.Microsecond,
		})
	}
	return s
}

func (s *shop) Inspect(_ context.Context, address string, q report.Question) (report.Answer, error) {
	if s.down.Load() {
		return report.Answer{}, report.ErrEnded
	}
	self := max(0, slices.IndexFunc(s.members, func(m report.Member) bool { return m.Name == q.Of || m.Addr.String() == address }))
	cutOff := func(i int) bool { return s.partitioned.Load() && i%5 > 2 }
	a := report.Answer{
		Name: s.members[self].Name, Addr: s.members[self].Addr, Time: time.Now(), Joined: true, Majority: !cutOff(self),
		Settings: map[string]string{"Cluster": "shop"}, Members: slices.Clone(s.members),
		Leases: []report.Lease{{Name: evil, Holder: s.members[1].Name, Token: 1<<60 + 1}},
	}
	for i := range a.Members {
		if i < 5 {
			a.Voters = append(a.Voters, a.Members[i].Name)
		}
		if cutOff(i) != cutOff(self) {
			a.Members[i].State = report.Failed
		} else {
			a.Alive++
		}
	}
	return a, nil
}

// holds waits until an expression is true in the page.
func (r *reader) holds(expression string) {
	r.Helper()
	if err := chromedp.Do(r.page, chromedp.Poll[chromedp.Void](expression, chromedp.WithPollingTimeout(30*time.Second))); err != nil {
		r.Fatalf("%s is never true: %v", expression, err)
	}
}

// noGreen is true if the tab has no check mark, and neither the banner nor a member's mark is green.
const noGreen = `!document.title.includes('✓') && [
	getComputedStyle(document.querySelector('#verdict')).borderLeftColor,
	...[...document.querySelectorAll('#members .state')].map(e => getComputedStyle(e, '::before').color),
].every(color => { const [r, g, b] = color.match(/\d+/g).map(Number); return g < Math.max(r, b) + 10 })`

func TestTheDashboardShowsHealthQuorumAndMembersFirst(t *testing.T) {
	for _, size := range []int{5, 200} {
		for _, s := range []screen{{}, {phone: true, dark: true}} {
			t.Run(fmt.Sprintf("%d members, %+v", size, s), func(t *testing.T) {
				cluster := newShop(size)
				server := httptest.NewServer(status.Handler(cluster))
				defer server.Close()
				read(t, server.URL, func(r *reader) {
					r.do(s.use(), chromedp.Navigate(r.url))
					r.sees("h1", fmt.Sprintf("Healthy %d members", size))
					r.holds("!(" + noGreen + ")")
					r.sees("header", "cluster shop")
					r.sees("#quorum", "5 of 5 voters available")
					r.sees("#leases tr", evil+"payments-7d9f8b6c5-001token 1152921504606846977")
					r.sees("#members tbody tr", "payments-7d9f8b6c5-001"+"alive"+"127.0.1.1:7946"+"v1.2.3"+"1.5 ms"+"voter")
					r.holds(`document.querySelector('#members tbody tr').getBoundingClientRect().bottom < innerHeight`)

					cluster.partitioned.Store(true)
					r.sees("h1", fmt.Sprintf("Network partition %d members, %d partitioned", size, size*2/5))
					r.sees("#quorum", "3 of 5 voters available")
					r.sees("#wrong li:first-child", "Network partition: {")
					r.sees("#members tbody tr:first-child", "003"+"partitioned")
					r.holds(`[document.documentElement, ...document.querySelectorAll('.scroll')].every(e => e.scrollWidth <= e.clientWidth)`)

					r.do(chromedp.SendKeys(chromedp.CSS("#filter"), "voter partitioned"))
					r.sees("#shown", fmt.Sprintf("2 of %d shown", size))
					r.do(click("#members tbody tr:last-child button"))
					r.sees("#card h2", "payments-7d9f8b6c5-004")
					r.sees("#story", "responded to this query")
				})
			})
		}
	}
}

func TestTheDashboardIsGreenOnlyWithFreshData(t *testing.T) {
	cluster := newShop(5)
	handler, permits := status.Handler(cluster), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "cluster.json") {
			select {
			case <-permits:
			case <-r.Context().Done():
			}
		}
		handler.ServeHTTP(w, r)
	}))
	defer server.Close()
	read(t, server.URL, func(r *reader) {
		update := func(headline string) {
			t.Helper()
			permits <- struct{}{}
			r.sees("h1", headline)
		}
		r.do(screen{}.use(), chromedp.Navigate(r.url))
		r.holds(noGreen)
		update("Checking … 5 members")
		r.holds(noGreen)
		update("Healthy")
		r.sees("h1", "Status unknown") // the next request hangs
		r.holds(noGreen)
		update("Healthy")
		cluster.down.Store(true)
		update("Status unknown")
		r.sees("#news", "Connection refused")
		r.holds(noGreen)
	})
}
