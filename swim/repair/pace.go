package repair

import "time"

// Extension: pacing. Each change of a value that fits no packet calls for a push-pull at every member. One push-pull brings all changes
// that the peer has, so a node limits their rate with a token bucket: an occasional change is fetched at once, and frequent changes
// share a connection.
//
// The zero value is a full bucket.
type pace struct {
	fullAt time.Duration // when the bucket has refilled
}

const (
	paceInterval = time.Second / 9 // between two push-pulls, on average
	paceBurst    = 8               // push-pulls without a pause: enough for a joining node's batches to grow to their full size
)

// spend counts a push-pull.
func (p *pace) spend(now time.Duration) { p.fullAt = max(p.fullAt, now) + paceInterval }

// next returns the earliest time for another push-pull.
func (p *pace) next() time.Duration { return p.fullAt - (paceBurst-1)*paceInterval }
