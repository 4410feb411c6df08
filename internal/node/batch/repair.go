package batch

import (
	"bytes"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// A member knows that it lacks a batch from a later one, or from the silence of an open series. It asks one member after another. The
// responses come in fragments, which get a packet each once a batch has been missing for an interval: the path may drop large packets.
type search struct {
	restUntil time.Duration
	failures  int // requests since the last response
}

const (
	maxRequested = 32  // batches at a time
	maxResponse  = 64  // packets, which fit the default buffer of a socket
	fragmentSize = 128 // bytes
	maxFragments = maxBody / fragmentSize
)

// slack returns how late a batch of a collector may be without being lost. Its path has a few hops more or fewer each time.
func (b *Batcher) slack(collector string, interval time.Duration) time.Duration {
	return min(interval/batchesPerInterval/3+2*b.cfg.RoundTrip(collector), interval)
}

// requestMissing requests the overdue batches of a series, and returns when to call it again.
func (b *Batcher) requestMissing(now time.Duration, s *series) (next time.Duration) {
	if now < s.search.restUntil {
		return s.search.restUntil
	}
	slack := b.slack(b.collectorOf(s).Name, s.interval())
	request := piece{kind: kindRequest, series: s.id}
	next = member.Never
	for seq := s.floor + 1; len(request.wanted) < maxRequested; seq++ {
		expected := s.advancedAt + time.Duration(seq-s.head())*s.gap()
		if l := s.at(seq); l != nil {
			if !l.isMissing() {
				continue
			}
			expected = l.since
		} else if s.isClosed {
			break
		}
		if now < expected+slack {
			next = expected + slack
			break
		}
		request.wanted = append(request.wanted, seq)
		request.isNarrow = request.isNarrow || now-expected >= s.interval()
	}
	if len(request.wanted) == 0 {
		return next
	}
	for _, m := range b.chooseSupplier(s) {
		b.post(m, request.encode()).From = b.self // behind a NAT, the address would not tell
	}
	s.search.restUntil = now + slack*time.Duration(1+s.search.failures/8)
	s.search.failures++
	return s.search.restUntil
}

// chooseSupplier returns the member to ask, if there is one. Three kinds take turns: one of this node's zone, which is cheap, any member,
// since the whole zone may lack the batch, and the latest source, since most members may be unreachable.
func (b *Batcher) chooseSupplier(s *series) []member.Member {
	ring := b.view.Ring()
	switch turn, source := s.search.failures%3, b.view.Get(s.source); {
	case turn == 0 && b.view.IsZoned():
		zones, own := b.view.Zones()
		ring = zones[own].Ring
	case turn == 2 && b.isPeer(source):
		return []member.Member{source}
	}
	return ring.Pick(b.cfg.Protocol.Rand, 1, b.isPeer)
}

// serve answers a request with the batches that are here.
func (b *Batcher) serve(to member.Member, request *piece) {
	s := b.findSeries(request.series)
	if s == nil || !to.State.Live() {
		return
	}
	perPacket := maxFragments
	if request.isNarrow {
		perPacket = 1
	}
	var pieces [][]byte
	for _, seq := range request.wanted {
		if l := s.at(seq); l != nil {
			fragments := slices.Collect(slices.Chunk(l.body, fragmentSize))
			for i, body := range fragments {
				p := piece{kind: kindFragment, series: s.id, seq: seq, index: i, count: len(fragments), body: body}
				pieces = append(pieces, p.encode())
			}
		}
	}
	pieces = pieces[:min(len(pieces), maxResponse*perPacket)]
	for packet := range slices.Chunk(pieces, perPacket) {
		slices.Reverse(packet) // receivers expect the newest first
		b.post(to, packet...)
	}
}

func (b *Batcher) receiveFragment(now time.Duration, from string, p *piece) error {
	s := b.findSeries(p.series)
	if s == nil || s == b.collector.series {
		return nil
	}
	l := b.slot(now, s, p.seq)
	if l == nil || !l.isMissing() {
		return nil
	}
	s.source = from
	s.search.failures = 0
	if len(l.fragments) != p.count {
		l.fragments = make([][]byte, p.count)
	}
	l.fragments[p.index] = bytes.Clone(p.body)
	if slices.ContainsFunc(l.fragments, func(f []byte) bool { return f == nil }) {
		return nil
	}
	return b.accept(now, s, l, slices.Concat(l.fragments...))
}
