package inbox

import (
	"context"
	"testing"
)

func TestANewReaderTakesOverTheQueueAndEndsThePreviousOne(t *testing.T) {
	topics, ctx := NewTopics[int](10), context.Background()
	if err := topics.AddRequest("t", 0, 1); err != ErrNoReader {
		t.Errorf("without a reader: %v", err)
	}
	old := topics.Read("t")
	if first, second := topics.AddRequest("t", 1, 6), topics.AddRequest("t", 2, 6); first != nil || second != ErrFull {
		t.Errorf("two requests of 6 bytes with a limit of 10: %v, %v", first, second)
	}
	current := topics.Read("t")
	if m, ok := old.Next(ctx); ok {
		t.Errorf("the previous reader got %d", m)
	}
	if m, ok := current.Next(ctx); m != 1 || !ok {
		t.Errorf("the new reader got %d, %v", m, ok)
	}
	if err := topics.AddRequest("t", 3, 10); err != nil {
		t.Errorf("a request that was taken still counts: %v", err)
	}
}
