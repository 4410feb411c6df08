package requests

import (
	"context"
	"fmt"
	"slices"
	"testing"
)

// fill gives a topic a reader, adds broadcasts of a kilobyte until its queue is full, and returns their number.
func fill(in *inbox[int], topic string) (count int) {
	in.read(context.Background(), topic)
	for in.addBroadcast(topic, count, 1024-overhead) == nil {
		count++
	}
	return count
}

// take returns the next count messages of a topic, which must be there.
func take(in *inbox[int], topic string, count int) (messages []int) {
	next, _ := in.read(context.Background(), topic)
	for range count {
		m, _ := next()
		messages = append(messages, m)
	}
	return messages
}

func TestMessagesAreTakenInOrderOfArrival(t *testing.T) {
	in := newInbox[int](0)
	in.read(context.Background(), "t")
	addRequest := func(topic string, message, size int) error {
		return in.addRequest(topic, message, size, timing{})
	}
	for i, add := range []func(string, int, int) error{addRequest, in.addBroadcast, in.addBroadcast, addRequest, in.addBroadcast} {
		if err := add("t", i, 0); err != nil {
			t.Fatal(err)
		}
	}
	if got := take(in, "t", 5); !slices.Equal(got, []int{0, 1, 2, 3, 4}) {
		t.Errorf("taken: %v", got)
	}
}

func TestARequestOvertakesABacklog(t *testing.T) {
	in := newInbox[int](0)
	fill(in, "t")
	for range maxWaiting {
		if in.addRequest("t", -1, 0, timing{}) != nil {
			t.Fatal("broadcasts have taken the room of a request")
		}
	}
	if in.addRequest("t", -1, 0, timing{}) != errFull {
		t.Error("requests have no limit")
	}
	if first := slices.Index(take(in, "t", 2*maxWaiting), -1); first != maxWaiting {
		t.Errorf("the first request has waited for %d broadcasts", first)
	}
}

func TestStalledTopicsLeaveRoomToOthers(t *testing.T) {
	in := newInbox[int](0)
	var counts []int
	for topic := range 10 {
		counts = append(counts, fill(in, fmt.Sprint(topic)))
	}
	if want := []int{32768, 32768, 32768, 16384, 8192, 4096, 2048, 1024, 1000, 1000}; !slices.Equal(counts, want) {
		t.Errorf("the queues hold %v broadcasts, want %v", counts, want)
	}
	for topic, count := range counts {
		take(in, fmt.Sprint(topic), count)
	}
	if count := fill(in, "9"); count != 32768 {
		t.Errorf("after all have been handled, a queue holds %d", count)
	}
}

func TestANewReaderTakesOverTheQueueAndEndsThePreviousOne(t *testing.T) {
	in := newInbox[int](10)
	if err := in.addRequest("t", 0, 1, timing{}); err != errNoReader {
		t.Errorf("without a reader: %v", err)
	}
	previous, _ := in.read(context.Background(), "t")
	first, second := in.addRequest("t", 1, 6, timing{}), in.addRequest("t", 2, 6, timing{})
	if first != nil || second != errFull {
		t.Errorf("two requests of 6 bytes with a limit of 10: %v, %v", first, second)
	}
	current, _ := in.read(context.Background(), "t")
	if m, ok := previous(); ok {
		t.Errorf("the previous reader got %d", m)
	}
	if m, ok := current(); m != 1 || !ok {
		t.Errorf("the new reader got %d, %v", m, ok)
	}
	if err := in.addRequest("t", 3, 10, timing{}); err != nil {
		t.Errorf("a request that was taken still counts: %v", err)
	}
}

func TestRemovingAReaderReturnsItsRequestsAndFreesTheirRoom(t *testing.T) {
	in := newInbox[int](2)
	_, removeReplaced := in.read(context.Background(), "t")
	next, remove := in.read(context.Background(), "t")
	_, _, _ = in.addRequest("t", 1, 1, timing{}), in.addBroadcast("t", 2, 1), in.addRequest("t", 3, 1, timing{})
	if got := removeReplaced(); got != nil {
		t.Errorf("a replaced reader removes %v", got)
	}
	if got := remove(); !slices.Equal(got, []int{1, 3}) || in.backlogs != 0 {
		t.Errorf("the requests are %v, and %d bytes of broadcasts remain", got, in.backlogs)
	}
	if m, ok := next(); ok {
		t.Errorf("a removed reader gets %d", m)
	}
	if err := in.addRequest("t", 4, 1, timing{}); err != errNoReader {
		t.Errorf("after the removal: %v", err)
	}
	in.read(context.Background(), "t")
	remove()
	if err := in.addRequest("t", 5, 2, timing{}); err != nil {
		t.Errorf("a later reader, with all the room: %v", err)
	}
}
