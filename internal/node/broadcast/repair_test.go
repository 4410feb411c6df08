package broadcast

import (
	"testing"
	"time"
)

func TestADistantSourceIsAskedOnlyIfTheSenderIsDistantToo(t *testing.T) {
	const near, distant, slow = time.Millisecond, 300 * time.Millisecond, 2 * time.Second
	for name, test := range map[string]struct {
		sender, source time.Duration
		want           string
	}{
		"both are near":         {near, near, "source"},
		"the source is distant": {near, distant, "neighbor"},
		"both are distant":      {distant, distant, "source"},
		"the source is slow":    {distant, slow, "neighbor"},
		"both are slow":         {slow, slow, "neighbor"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1)
			roundTrips := map[string]time.Duration{"sender": test.sender, "source": test.source, "neighbor": near}
			for peer := range roundTrips {
				c.start(peer)
			}
			n := c.nodes[0]
			n.cfg.RoundTrip = func(peer string) time.Duration { return roundTrips[peer] }
			s := &sequence{sender: "sender"}
			n.noteHead(c.now, s, "neighbor", 1)
			n.noteHead(c.now, s, "source", 1)
			if got := n.choosePeer(n.view, s).Name; got != test.want {
				t.Errorf("the node asks the %s; want the %s", got, test.want)
			}
		})
	}
}
