package shard

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestACheckInNeedsAnAcknowledgmentOfTheRosterThatIsDue(t *testing.T) {
	const due, session = 5, 1
	for seen, want := range map[int64]error{due - 1: errOutOfDate, due: nil, due + 1: nil} {
		t.Run(fmt.Sprint("seen=", seen), func(t *testing.T) {
			now := time.Now()
			x := newRegistry(now)
			x.due = due
			sender := peer{status: status{Term: term{Session: session}, Seen: seen}}
			v := &view{peers: map[string]peer{"d": sender}}
			if err := x.checkInLocked(now, v, "d", request{Session: session}); !errors.Is(err, want) {
				t.Errorf("the error is %v, want %v", err, want)
			}
		})
	}
}
