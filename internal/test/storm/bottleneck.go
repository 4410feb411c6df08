package storm

import (
	"context"
	"sync"
	"time"

	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/transport/network"
)

// A bottleneck is a link that all traffic shares. Datagrams, SYNs and TCP segments count alike. It has a buffer, which drains at its rate,
// and drops what finds that full.
type bottleneck struct {
	rate   float64 // packets per second
	buffer time.Duration

	mu               sync.Mutex
	emptyAt          time.Time
	offered, dropped int
}

// drops takes a packet. The network calls it with its own lock held.
func (b *bottleneck) drops(_, _ *network.Host) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offered++
	wait := max(0, time.Until(b.emptyAt))
	if wait >= b.buffer {
		b.dropped++
		return true
	}
	b.emptyAt = time.Now().Add(wait + time.Duration(float64(time.Second)/b.rate))
	return false
}

// takeCounts returns the packets since the previous call.
func (b *bottleneck) takeCounts() (offered, dropped int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	offered, dropped = b.offered, b.dropped
	b.offered, b.dropped = 0, 0
	return offered, dropped
}

// delay makes the buffer a queue: until ctx ends, packets wait for those before them.
func (b *bottleneck) delay(ctx context.Context, links *nektontest.Network) {
	const step = 20 * time.Millisecond
	for ctx.Err() == nil {
		b.mu.Lock()
		wait := max(0, time.Until(b.emptyAt))
		b.mu.Unlock()
		heal := links.Delay(nektontest.Link{}, wait, wait)
		time.Sleep(step)
		heal()
	}
}
