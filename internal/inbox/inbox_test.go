package inbox

import (
	"slices"
	"testing"
)

// fill adds broadcasts of a kilobyte until the queue is full, and returns their number.
func fill(q *Queue[int]) (count int) {
	for q.AddBroadcast(count, 1024-overhead) {
		count++
	}
	return count
}

func drain(q *Queue[int]) (messages []int) {
	for m, ok := q.Take(); ok; m, ok = q.Take() {
		messages = append(messages, m)
	}
	return messages
}

func TestMessagesAreTakenInOrderOfArrival(t *testing.T) {
	q := New[int](new(Budget))
	q.AddRequest(1)
	q.AddBroadcast(2, 0)
	q.AddBroadcast(3, 0)
	q.AddRequest(4)
	q.AddBroadcast(5, 0)
	if got := drain(q); !slices.Equal(got, []int{1, 2, 3, 4, 5}) || q.Len() != 0 {
		t.Errorf("taken: %v", got)
	}
}

func TestARequestOvertakesABacklog(t *testing.T) {
	q := New[int](new(Budget))
	fill(q)
	for range MaxWaiting {
		if ok := q.AddRequest(-1); !ok {
			t.Fatal("broadcasts have taken the room of a request")
		}
	}
	if ok := q.AddRequest(-1); ok {
		t.Error("requests have no limit")
	}
	if first := slices.Index(drain(q), -1); first != MaxWaiting {
		t.Errorf("the first request has waited for %d broadcasts", first)
	}
}

func TestStalledQueuesLeaveRoomToOthers(t *testing.T) {
	budget := new(Budget)
	var queues []*Queue[int]
	var counts []int
	for range 10 {
		q := New[int](budget)
		queues, counts = append(queues, q), append(counts, fill(q))
	}
	if want := []int{32768, 32768, 32768, 16384, 8192, 4096, 2048, 1024, 1000, 1000}; !slices.Equal(counts, want) {
		t.Errorf("the queues hold %v broadcasts, want %v", counts, want)
	}
	for _, q := range queues {
		drain(q)
	}
	if count := fill(queues[9]); count != 32768 {
		t.Errorf("after all have been handled, a queue holds %d", count)
	}
}
