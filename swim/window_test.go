package swim_test

import (
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// Where many start together, nobody floods the others. On busy machines and slow networks, all answers are late. Then nodes
// ask each other by hardly more packets and streams, which would make the next answers later still.
func TestNodesThatStartTogetherAskLittle(t *testing.T) {
	testkit.SkipIfShort(t)
	t.Parallel()
	for _, test := range []struct {
		nodes            int
		late, took       time.Duration
		packets, streams int // per node
	}{
		{64, 0, 500 * time.Millisecond, 180, 5},
		{64, 200 * time.Millisecond, 2 * time.Second, 180, 10},
		{300, 0, 500 * time.Millisecond, 550, 5},
		{1000, 0, 500 * time.Millisecond, 1700, 7},
	} {
		if test.nodes > 300 && !long() {
			continue
		}
		c, sent := prepare(t, test.nodes, setting{}), traffic{}
		sent.watch(c)
		if test.late > 0 {
			c.do("delay %v", test.late)
		}
		c.join()
		for c.now() < time.Minute && !c.knowAll() {
			c.run(20 * time.Millisecond)
		}
		packets, streams := sent.packets/test.nodes, sent.streams/test.nodes
		t.Logf("%d, answers late by up to %v: %v, %d packets and %d streams a node", test.nodes, test.late, c.now(), packets, streams)
		if c.now() > test.took || packets > test.packets || streams > test.streams {
			t.Errorf("that is more than %+v", test)
		}
	}
}
