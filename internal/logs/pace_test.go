package logs

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAConditionIsLoggedWhenItBeginsOrChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pace
		for _, phase := range []struct {
			what  string
			lasts time.Duration
			attr  string // empty: the condition does not hold
			want  int
		}{
			{"it begins and lasts", time.Hour, "a", 1},
			{"it changes", CheckInterval, "b", 1},
			{"it changes again at once", 50 * time.Second, "c", 0},
			{"that change waits for a minute", time.Hour, "c", 1},
			{"it ends", CheckInterval, "", 0},
			{"it returns", time.Hour, "c", 1},
		} {
			got := 0
			for range phase.lasts / CheckInterval {
				if phase.attr != "" && p.DueLasting("message", phase.attr) {
					got++
				}
				time.Sleep(CheckInterval)
			}
			if got != phase.want {
				t.Errorf("%s: logged %d times, want %d", phase.what, got, phase.want)
			}
		}
	})
}
