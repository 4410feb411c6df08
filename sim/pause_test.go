package sim

import (
	"context"
	"io"
	"testing"
	"time"
)

// A stalled process begins one probe, whose ping leaves when the stall ends. A paused process begins none.
func TestAStallBlocksAProcessInsideItsNextProbe(t *testing.T) {
	for fault, begun := range map[string]int{"pause a for 5s": 0, "stall a for 5s": 1, "stall a for 5s\npause a for 1s": 0} {
		c := New(LAN())
		if err := c.Play(context.Background(), "start a,b,c\nwait 20300ms", io.Discard); err != nil {
			t.Fatal(err)
		}
		a, end := c.latest("a"), c.Now()+5*time.Second
		var left []time.Duration
		c.Passages(func(p Passage) {
			if p.From == "a" && !p.Stream {
				left = append(left, c.Now())
			}
		})
		a.sent = 0
		if err := c.Play(context.Background(), fault+"\nwait 4999ms", io.Discard); err != nil {
			t.Fatal(err)
		}
		if a.sent != begun || len(left) != 0 {
			t.Errorf("%q: a produced %d packets and %d left it, want %d and 0", fault, a.sent, len(left), begun)
		}
		c.Run(time.Millisecond)
		if len(left) != begun+a.sent || left[0] != end { // The count restarts when the process resumes.
			t.Errorf("%q: of %d packets, these left a: %v, want all at %v", fault, begun+a.sent, left, end)
		}
		if err := c.Do("expect agreed within 30s"); err != nil {
			t.Errorf("%q: %v", fault, err)
		}
	}
}
