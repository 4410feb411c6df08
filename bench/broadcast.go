package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"sync"
	"testing"
	"time"
)

const (
	broadcastMembers = 8
	broadcastSize    = 1000 // bytes
	idSize           = 8    // bytes at the start of a broadcast, which hold its number
)

// A flood is the result of one member's broadcasts.
type flood struct {
	delays    []float64 // of the deliveries, in seconds
	overhead  float64   // bytes that all members sent, per byte delivered
	lost      float64   // share of the deliveries of accepted broadcasts that did not happen
	reordered float64   // share of the deliveries that came after a later broadcast
	refused   float64   // share of the calls
}

// sendFlood sends so many broadcasts per second for span, while a share of the UDP packets is lost. Then it waits for 30 s.
func sendFlood(t *testing.T, start kind, perSecond int, loss float64, span time.Duration) (f flood) {
	c := newCluster(t, start, broadcastMembers)
	defer c.stop()
	var mu sync.Mutex // guards f and sentAt
	sentAt := make([]time.Time, perSecond*int(span.Seconds()))
	for _, m := range c.all {
		var highest uint64
		m.listen(func(body []byte) {
			number := binary.BigEndian.Uint64(body)
			mu.Lock()
			defer mu.Unlock()
			if m == c.all[0] {
				return
			}
			f.delays = append(f.delays, time.Since(sentAt[number]).Seconds())
			if highest = max(highest, number); number < highest {
				f.reordered++
			}
		})
	}
	time.Sleep(30 * time.Second)
	c.Lose(loss)
	accepted := 0
	u := c.during(1, func() {
		for number := range sentAt {
			body := make([]byte, broadcastSize)
			_, _ = rand.Read(body) // so that compression does not help
			binary.BigEndian.PutUint64(body, uint64(number))
			mu.Lock()
			sentAt[number] = time.Now()
			mu.Unlock()
			if c.all[0].broadcast(body) {
				accepted++
			}
			time.Sleep(time.Second / time.Duration(perSecond))
		}
		time.Sleep(30 * time.Second)
	})
	mu.Lock()
	defer mu.Unlock()
	delivered := float64(len(f.delays))
	if delivered == 0 {
		t.Fatal("no broadcast was delivered")
	}
	f.overhead, f.reordered = u.bytes/(delivered*broadcastSize), f.reordered/delivered
	f.lost, f.refused = 1-delivered/float64(accepted*(broadcastMembers-1)), 1-float64(accepted)/float64(len(sentAt))
	return f
}

func (b *bench) broadcastRows() {
	for _, run := range []struct {
		what      string
		perSecond int
		loss      float64
		span      time.Duration
	}{
		{"2 kB/s", 2, 0, 2 * b.size.load},
		{"1 MB/s", 1000, 0, b.size.load / 3},
		{"100 kB/s, 20% UDP loss", 100, 0.2, b.size.load / 3},
	} {
		var floods [2]flood
		for i, start := range kinds {
			b.virtual(func(t *testing.T) { floods[i] = sendFlood(t, start, run.perSecond, run.loss, run.span) })
		}
		what := fmt.Sprintf("Broadcast, %s: ", run.what)
		b.percentiles(what+"delay", func(i int) []float64 { return floods[i].delays })
		b.figure(what+"bytes sent per byte delivered", plain, func(i int) float64 { return floods[i].overhead })
		b.figure(what+"lost", percent, func(i int) float64 { return floods[i].lost })
		b.figure(what+"out of order", percent, func(i int) float64 { return floods[i].reordered })
		b.figure(what+"refused", percent, func(i int) float64 { return floods[i].refused })
	}
}
