package lease

import (
	"slices"
	"sync"
	"time"
)

// A transferMeter estimates how long one renewal of a batch occupies the link to a voter. A slow link delays every batch, whereas a dial or
// a lost packet delays only some, so the estimate is the minimum of the last few rounds. It is safe for concurrent use.
type transferMeter struct {
	mu         sync.Mutex // guards perRenewal
	perRenewal windowedMin
}

// note records how much longer than a round trip a batch took.
func (m *transferMeter) note(batch *flight, excess time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.perRenewal.note(max(excess, 0)/time.Duration(len(batch.holders)), batch.timetable.ttl/2)
}

func (m *transferMeter) get() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.perRenewal.get()
}

// transferPerRenewalLocked returns the estimate for this voter, or the median of all voters if that is longer. On a link that they share,
// the voter whose batches go first does not see the load of the others.
func (o *outbox) transferPerRenewalLocked() time.Duration {
	all := []time.Duration{o.transfer.get()}
	for _, voter := range o.voters {
		if voter != o.voter {
			all = append(all, o.outboxOf(voter).transfer.get())
		}
	}
	slices.Sort(all)
	return max(o.transfer.get(), all[len(all)/2])
}
