package values

import (
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
)

// links estimates the speed of the network from the first two frames of each push-pull, which take about a packet. The lag of an answer
// is the time that it has taken beyond the latency of its path. It is near zero unless a link is slow or congested.
type links struct {
	packet int // the bytes of metadata that fit a packet

	// unanswered has the recent push-pulls of this node that have no answer yet, oldest first.
	unanswered []opening

	// peer has sent the latest answer, with the lag peerLag. otherLag is the lag of the latest answer from any other member.
	peer              netip.AddrPort
	peerLag, otherLag time.Duration
}

type opening struct {
	peer netip.AddrPort
	at   time.Duration
}

// At most maxLatency of a round trip is attributed to distance, because probes wait in the queue of a congested link too.
const maxLatency = 250 * time.Millisecond

// Dialing notes that this node opens a connection.
func (r *Replicator) Dialing(now time.Duration, dial *swim.Dial) {
	if dial.First.Kind != swim.FrameOpen {
		return
	}
	l := &r.links
	l.unanswered = slices.DeleteFunc(l.unanswered, func(o opening) bool { return now > o.at+pullTimeout })
	l.unanswered = append(l.unanswered, opening{dial.To, now})
}

// Answered notes that the second frame of a push-pull has arrived. Call it before Frame. roundTrip is 0 if it is not known.
func (r *Replicator) Answered(now time.Duration, dial *swim.Dial, roundTrip time.Duration) {
	l := &r.links
	if dial.To != l.peer {
		l.peer = dial.To
		l.otherLag = l.peerLag
	}
	took := l.endWait(now, dial.To)
	l.peerLag = max(took-2*min(roundTrip, maxLatency), 0) // TCP's handshake takes a round trip too
}

// endWait returns how long a peer has taken to answer, or 0 if that is not known. It assumes the newest push-pull with that peer, so
// that one without an answer distorts no later result.
func (l *links) endWait(now time.Duration, peer netip.AddrPort) time.Duration {
	for i, o := range slices.Backward(l.unanswered) {
		if o.peer == peer {
			l.unanswered = slices.Delete(l.unanswered, i, i+1)
			return now - o.at
		}
	}
	return 0
}

// A load is an amount of metadata to transfer.
type load struct{ owners, bytes int }

// peerTime returns a generous estimate of how long a load takes on the path of the latest answer.
func (l *links) peerTime(of load) time.Duration { return l.timeAt(l.peerLag, of) }

// ownTime is like peerTime, for this node's own link. That counts as slow only if two peers lag.
func (l *links) ownTime(of load) time.Duration { return l.timeAt(min(l.peerLag, l.otherLag), of) }

func (l *links) timeAt(lag time.Duration, of load) time.Duration {
	packets := of.owners + of.bytes/l.packet
	return min(lag*time.Duration(packets), pullTimeout)
}
