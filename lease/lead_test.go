package lease

import (
	"context"
	"testing"
	"time"
)

const leadWarning = "fencing tokens are ahead of this voter's clock"

// electWithLead has d hold the lease once while the voters' clocks are ahead, and then corrects them.
func (e *election) electWithLead(lead time.Duration) {
	e.ahead.Store(int64(lead))
	err := e.Running()["d"].Hold(e.ctx, "job", time.Second, func(ctx context.Context, token int64) error {
		e.job.begin(ctx, "d", token)
		return nil
	})
	if err != nil {
		e.t.Fatal(err)
	}
	e.ahead.Store(0)
}

func TestVotersWarnOfTokensThatAreAheadOfTheClock(t *testing.T) {
	for lead, want := range map[time.Duration]int{MaxTerm - time.Second: 0, 40 * time.Second: 3, 150 * time.Second: 9} {
		elect(t, "a b c", "a b c d", func(e *election) {
			e.electWithLead(lead)
			e.stand(5*time.Second, "d")
			if time.Sleep(5 * time.Minute); e.log.Count(leadWarning) != want {
				e.t.Errorf("%v ahead: %d warnings, want %d: one per voter and minute, until the clocks have caught up", lead,
					e.log.Count(leadWarning), want)
			}
		})
	}
}

// The advice of docs/troubleshooting.md: a holder's renewals hand its token to each restarted voter.
func TestTokensThatAreAheadSurviveARollingRestart(t *testing.T) {
	elect(t, "a b c", "a b c d", func(e *election) {
		e.electWithLead(8 * time.Hour)
		e.stand(5*time.Second, "d")
		for _, voter := range []string{"a", "b", "c"} {
			time.Sleep(15 * time.Second)
			e.restart(voter)
		}
		e.Crash("d")
		e.stand(5*time.Second, "a")
		e.await(2*MaxTerm, "a")
	})
}
