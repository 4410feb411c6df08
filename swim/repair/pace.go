package repair

import "time"

// Extension: pacing. Each change of a value that is too large for a packet requires a push-pull at every member. One push-pull brings all
// changes that the peer has, so a node limits their rate with a token bucket: an occasional change is fetched at once, and frequent changes
// share a connection.
//
// The zero value is a full bucket.
type pace struct {
	fullAt time.Duration // when the bucket has refilled
}

const (
	// paceInterval is the average time between two push-pulls at the highest sustained rate.
	paceInterval = time.Second / 9

	// paceBurst is how many push-pulls may run without a pause. It is enough for a joining node's batches to grow to their full size.
	paceBurst = 8
)

// spend counts a push-pull.
func (p *pace) spend(now time.Duration) { p.fullAt = max(p.fullAt, now) + paceInterval }

// next returns the earliest time for another push-pull.
func (p *pace) next() time.Duration { return p.fullAt - (paceBurst-1)*paceInterval }
