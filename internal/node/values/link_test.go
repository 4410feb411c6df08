package values

import (
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/swim"
)

const ms = time.Millisecond

// open returns a push-pull that a member has answered at the time now.
func (p *peer) open(now time.Duration, name string, took, roundTrip time.Duration) *swim.Dial {
	dial := &swim.Dial{To: claimOf(name).Addr, First: swim.Frame{Kind: swim.FrameOpen}}
	p.Dialing(now-took, dial)
	p.Answered(now, dial, roundTrip)
	return dial
}

func TestAValueIsRequestedAgainOnlyIfItsPullHasStalled(t *testing.T) {
	for name, c := range map[string]struct {
		size     int
		age, lag time.Duration
		want     []string
	}{
		"a young pull":                      {2000, fastPull - 1, 0, []string{"other"}},
		"a stalled pull":                    {2000, fastPull, 0, []string{"other", "same"}},
		"a young pull of many bytes":        {3 * minBatch, 3*fastPull - 1, 0, []string{"other"}},
		"a stalled pull of many bytes":      {3 * minBatch, 3 * fastPull, 0, []string{"other", "same"}},
		"a full batch":                      {4 * minBatch, fastPull, 0, nil},
		"a slow link":                       {2000, 3 * time.Second, 2 * time.Second, nil},
		"a slow link, and an unknown size":  {0, 1500 * ms, 2 * time.Second, []string{"other"}},
		"a slow link, and no end of a pull": {2000, pullTimeout, 9 * time.Second, []string{"other", "same"}},
	} {
		a := newPeer(t, "a", 10)
		a.pulls.begin(0, a.open(0, "b", 0, 0), []offer{{"same", c.size}}, &a.links)
		got := a.pulls.begin(c.age, a.open(c.age, "c", c.lag, 0), []offer{{"same", c.size}, {"other", 2000}}, &a.links)
		slices.Sort(got)
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the second push-pull requests %v, want %v", name, got, c.want)
		}
	}
}

func TestOneSlowPeerPostponesNoPushPull(t *testing.T) {
	for second, want := range map[string]bool{"b": false, "c": true} {
		a := newPeer(t, "a", 10)
		a.open(0, "b", time.Second, 0)
		a.pulls.begin(0, a.open(0, second, time.Second, 0), []offer{{"o", 3000}}, &a.links)
		if got := a.pulls.isBusy(2 * time.Second); got != want {
			t.Errorf("after slow answers of b and %s, the node is busy: %v", second, got)
		}
	}
}

func TestAnotherMembersValueIsPushedOnlyIfThatIsCheap(t *testing.T) {
	for name, c := range map[string]struct {
		size            int
		took, roundTrip time.Duration
		want            bool
	}{
		"a LAN":                        {4000, ms, 0, true},
		"a large value":                {4100, ms, 0, false},
		"a distant peer":               {2000, 301 * ms, 150 * ms, true},
		"a slow link":                  {1300, 100 * ms, ms, false},
		"a queue that delays probes":   {2000, 1000 * ms, 500 * ms, false},
		"a small value on a slow link": {1200, 1000 * ms, ms, true},
	} {
		a := newPeer(t, "a", 10)
		a.list(0, "b")
		a.Receive(0, a.view, "b", newPeer(t, "b", c.size).ownDelta())
		a.Dialing(0, &swim.Dial{To: claimOf("c").Addr, First: swim.Frame{Kind: swim.FrameOpen}}) // This one is never answered.
		a.open(5*time.Second, "c", c.took, c.roundTrip)
		rest := swim.Frame{Kind: swim.FrameRest}
		a.addDelta(5*time.Second, &rest, "b", nil, false)
		if isPushed := len(rest.State) > c.size; isPushed != c.want {
			t.Errorf("%s: the value is pushed: %v", name, isPushed)
		}
	}
}
