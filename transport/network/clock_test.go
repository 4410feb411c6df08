package network

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"
)

func TestARunEndsWithItsContext(t *testing.T) {
	var v Virtual
	ctx, cancel := context.WithCancel(context.Background())
	v.After(time.Second, cancel)
	v.After(2*time.Second, func() { t.Error("a callback has run after the cancellation") })
	if err := v.RunContext(ctx, time.Hour); !errors.Is(err, context.Canceled) || v.Now() != time.Second {
		t.Errorf("the run ends at %v with %v", v.Now(), err)
	}
}

func TestTheClockDoesNotOverflow(t *testing.T) {
	var v Virtual
	v.Run(time.Second)
	if got := v.Later(math.MaxInt64); got != math.MaxInt64 {
		t.Errorf("the latest time is %v", got)
	}
}
