//go:build go1.25

package logs

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAConditionIsLoggedWhenItBeginsOrChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Conditions
		for _, round := range []struct {
			what  string
			after time.Duration
			attr  string // empty: the condition does not hold
			want  bool
		}{
			{"it begins", 0, "a", true},
			{"it lasts", time.Hour, "a", false},
			{"it changes", 0, "b", true},
			{"it changes again at once", time.Second, "c", false},
			{"that change waits for a minute", time.Minute, "c", true},
			{"it ends", time.Hour, "", false},
			{"it returns", 0, "c", true},
		} {
			time.Sleep(round.after)
			if got := round.attr != "" && c.Due("message", round.attr); got != round.want {
				t.Errorf("%s: got %v", round.what, got)
			}
			c.EndRound()
		}
	})
}
