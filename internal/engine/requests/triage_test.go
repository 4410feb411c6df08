package requests

import (
	"slices"
	"testing"
	"time"
)

const ms = time.Millisecond

// A history is the margins of a handler that runs one request at a time.
type history struct {
	margins
	now time.Time
}

// request returns one that has waited until now.
func (h *history) request(timeout, left time.Duration) timing {
	return timing{arrived: h.now.Add(left - timeout), due: h.now.Add(left)}
}

// run observes a request with a timeout of one second.
func (h *history) run(left, takes time.Duration) {
	r, began := h.request(time.Second, left), h.now
	h.now = h.now.Add(takes)
	h.observe(r, began, h.now, 1)
}

func (h *history) margin() time.Duration { return h.of(h.request(time.Second, 0), h.now).length }

func TestNextPrefersTheFirstRequestThatCanFinish(t *testing.T) {
	h := history{now: time.Now()}
	h.run(10*ms, 100*ms)
	for name, test := range map[string]struct {
		queue []timing
		want  int
	}{
		"all have time":                     {[]timing{h.request(time.Second, 200*ms), h.request(time.Second, 900*ms)}, 0},
		"the first is too tight":            {[]timing{h.request(time.Second, 99*ms), h.request(time.Second, 200*ms)}, 1},
		"none has time":                     {[]timing{h.request(time.Second, 10*ms), h.request(time.Second, 90*ms)}, 1},
		"equals keep their order":           {[]timing{h.request(time.Second, 50*ms), h.request(time.Second, 50*ms)}, 0},
		"another timeout has no margin yet": {[]timing{h.request(200*ms, 5*ms), h.request(time.Second, 900*ms)}, 0},
	} {
		if got := triage(&h.margins, h.now, test.queue, func(r timing) timing { return r }); got != test.want {
			t.Errorf("%s: got request %d, want %d", name, got, test.want)
		}
	}
}

func TestOnlyWorkThatWaitingHasWastedMakesAMargin(t *testing.T) {
	h := history{now: time.Now()}
	h.run(900*ms, 800*ms)
	h.run(time.Second, 3*time.Second)
	if got := h.margin(); got != 0 {
		t.Errorf("the margin is %v", got)
	}
}

func TestAMarginGrowsWhenDeadlinesCutAllRequestsShort(t *testing.T) {
	h := history{now: time.Now()}
	for range 10 {
		left := h.margin() + ms
		h.run(left, left)
	}
	if got := h.margin(); got < 500*ms {
		t.Errorf("the margin has only reached %v", got)
	}
}

func TestAMarginShrinksToWhatRequestsNeed(t *testing.T) {
	h := history{now: time.Now()}
	h.run(ms, 150*ms)
	for range 20 {
		h.run(time.Second, 100*ms)
	}
	if got := h.margin(); got != 100*ms {
		t.Errorf("after requests of 100 ms, the margin is %v", got)
	}
	h.now = h.now.Add(1001 * ms)
	if got := h.margin(); got != 0 {
		t.Errorf("after a second without any, the margin is %v", got)
	}
}

func TestRemoveKeepsTheOrder(t *testing.T) {
	for i, want := range [][]int{{1, 2}, {0, 2}, {0, 1}} {
		if got := removeAt([]int{0, 1, 2}, i); !slices.Equal(got, want) {
			t.Errorf("without element %d: %v", i, got)
		}
	}
}
