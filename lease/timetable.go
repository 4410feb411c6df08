package lease

import (
	"cmp"
	"time"
)

// A timetable has the times of an inquiry, counted from when its batch was sent. The batch's leases end 0.65 TTL after that.
type timetable struct {
	// overdue is the time from which the batch is late.
	overdue time.Duration
	// pause is the time between two single renewals.
	pause time.Duration
	// earliest is the time before which the batch may just be slow.
	earliest time.Duration

	// ttl is the shortest TTL in the batch, and roundTrip and transfer are those of the route before the batch.
	ttl, roundTrip, transfer time.Duration
	// rounds is how often single renewals of all leases would fill the request slots.
	rounds float64
}

// An inquiry sends two single renewals per lease and TTL, which about doubles the bytes. These are its limits per TTL.
const (
	minSingles = 10
	maxSingles = 100
)

// timetableLocked plans the inquiry for a batch in which the shortest TTL is ttl.
//
// The transfer time is how long one round of batches occupies the link. Single renewals would add to that, so it delays every step.
// An outage leaves a backlog of up to two rounds, which only the spare bandwidth drains, and the verdict waits for that.
func (o *outbox) timetableLocked(ttl time.Duration) timetable {
	const slots = maxInFlight * 3 / 4 // the request slots for each of three voters
	// Until a batch has been answered, the acquisitions give the only estimate.
	batchTime := cmp.Or(o.batchTime, o.roundTrip.get())
	roundTrip := min(o.roundTrip.get(), batchTime)
	leases := float64(o.totalDemand.Load()) * (ttl / 3).Hours()
	transfer := min(time.Duration(leases*float64(o.transferPerRenewalLocked())), ttl/5) // Some bandwidth has to count as spare.
	spare := 1 - float64(transfer)/float64(ttl/4)
	drain := time.Duration(2 * float64(transfer) / spare)
	singles := min(max(2*leases, minSingles), maxSingles)
	return timetable{
		overdue:   batchTime + ttl/50,
		pause:     ttl/time.Duration(singles) + transfer,
		earliest:  min(batchTime+roundTrip+drain+ttl/50, ttl*3/4),
		ttl:       ttl,
		roundTrip: roundTrip,
		transfer:  transfer,
		rounds:    leases / slots,
	}
}

// lastChance returns the latest time at which a fallback keeps all leases. A new connection takes three round trips for its first renewal,
// and one more is to spare.
func (t timetable) lastChance(roundTrip time.Duration) time.Duration {
	return t.ttl*6/10 - time.Duration((4+t.rounds)*float64(roundTrip))
}

// hasTimeForSingle reports whether the answer to a single renewal can arrive before the last chance.
func (t timetable) hasTimeForSingle() bool {
	return t.overdue+2*t.roundTrip <= t.lastChance(t.roundTrip)
}

// verdict returns when to fall back. If the leases allow it, that is after the answer to the next batch, which is sent TTL/4 later.
// On a slow link it is sooner by the time that single renewals take to transfer.
func (t timetable) verdict(roundTrip time.Duration) time.Duration {
	return max(t.earliest, min(t.ttl*3/10-2*t.transfer, t.lastChance(roundTrip)))
}

// isHopeless reports whether single renewals would keep too few leases, whereas a batch that is merely late may still keep all.
func (t timetable) isHopeless() bool { return time.Duration(t.rounds*float64(t.roundTrip)) > t.ttl }
