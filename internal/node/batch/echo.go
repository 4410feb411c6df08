package batch

import (
	"cmp"
	"time"

	"github.com/nekton-go/nekton/internal/node/multicast"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// A node's own metadata change comes back to it: in a batch if the node has submitted it to the collector, and from a peer if it has
// gossiped it. The delay of that echo shows how long the change takes to reach the node's nearest peers, whatever the cause of a delay is.
// So a node submits its changes only while their echoes in batches are not much later than those of gossip. Otherwise it gossips them, and
// now and then submits one too, as a trial of whether batches have become fast enough.
//
// Round-trip times would be a worse guide. Probes measure each of them too rarely in a large cluster, and they show neither an MTU black
// hole nor the detours of the tree.
type echoes struct {
	// gossiped is the gossiped change whose echo is being timed, and gossipTime the moving average of those echoes.
	gossiped   sentChange
	gossipTime time.Duration

	// lateness adds up the time by which consecutive echoes in batches have exceeded maxEcho. The first of them arrived at lateSince.
	lateness  time.Duration
	lateSince time.Duration

	// trial is the latest trial of a bypassing member, until its echo arrives. The next trial is due at trialAt, which is backoff after the
	// previous one.
	trial   sentChange
	trialAt time.Duration
	backoff time.Duration
}

// A sentChange awaits its echo. The zero value awaits none.
type sentChange struct {
	version uint64
	at      time.Duration
}

func (c sentChange) isEchoedBy(version uint64) bool { return c.version != 0 && c.version <= version }

// echoTimeout is the number of gossip intervals for which a node waits for an echo at most.
const echoTimeout = 2

// Packet loss and pauses make some echoes late, and a bad collector all of them. So a node returns to gossip only when consecutive echoes
// have been late by a gossip interval in sum. That takes at least minLateEchoes of them, and minLateTime intervals.
const (
	minLateEchoes = 3
	minLateTime   = 3
)

// The pause between two trials doubles within these limits, in gossip intervals.
const (
	minBackoff = 2
	maxBackoff = 160
)

// noteGossiped begins to time the echo of this node's latest change, unless that of an earlier one may still come.
func (b *Batcher) noteGossiped(now time.Duration) {
	e := &b.echoes
	isWaiting := e.gossiped.version != 0 && now-e.gossiped.at < echoTimeout*b.interval
	if !isWaiting && b.view.Others() > 0 {
		_, version, _ := b.cfg.Store.Version(types.NodeId(b.self))
		e.gossiped = sentChange{uint64(version), now}
	}
}

// NoteEcho looks for the echo of a gossiped change in a delta that gossip has brought.
func (b *Batcher) NoteEcho(now time.Duration, delta []byte) {
	e := &b.echoes
	if e.gossiped.version == 0 {
		return
	}
	if id, _, _ := store.About(delta); string(id) != b.self {
		return
	}
	if c, _, ok := parseDelta(delta); ok && e.gossiped.isEchoedBy(c.to) {
		took := min(now-e.gossiped.at, echoTimeout*b.interval)
		e.gossipTime = (cmp.Or(e.gossipTime, took) + took) / 2
		e.gossiped = sentChange{}
	}
}

// maxEcho returns the delay above which an echo in a batch is late: 5/4 of the delay of a gossip echo. Gossip can return a change over a
// short cycle, faster than any collector could. So that delay counts as at least shortestDetour plus the time between two batches.
func (b *Batcher) maxEcho() time.Duration {
	return max(b.echoes.gossipTime, b.shortestDetour()+b.gap) * 5 / 4
}

// shortestDetour returns how long an echo would take if the collector and all relays were as near as this node's nearest neighbor.
func (b *Batcher) shortestDetour() time.Duration {
	ring := b.view.Ring()
	if b.view.IsZoned() {
		if zones, own := b.view.Zones(); zones[own].Len() > 1 {
			ring = zones[own].Ring
		}
	}
	var nearest time.Duration
	position := ring.Search(b.view.Self().Place)
	for i := range multicast.FanOut {
		if roundTrip := b.cfg.RoundTrip(ring.At(position + 1 + i).Name); roundTrip > 0 {
			nearest = min(cmp.Or(nearest, roundTrip), roundTrip)
		}
	}
	hops := 2 // A change goes to the collector, and from there to a root.
	for reached := multicast.FanOut; reached < b.view.Live(); reached *= multicast.FanOut {
		hops++
	}
	return time.Duration(hops) * nearest / 2
}

// judgeEcho takes the delay of an echo in a batch, and switches to gossip if the echoes have been late for too long. One echo adds only a
// limited amount to lateness, so that a single pause cannot cause the switch. A timely echo resets lateness and backoff.
func (b *Batcher) judgeEcho(now, took time.Duration) {
	e := &b.echoes
	excess := took - b.maxEcho()
	if excess <= 0 {
		e.lateness = 0
		e.backoff = 0
		return
	}
	if e.lateness == 0 {
		e.lateSince = now
	}
	share := b.interval / minLateEchoes
	e.lateness += min(excess, share)
	if e.lateness >= minLateEchoes*share && now-e.lateSince >= minLateTime*b.interval {
		b.updateMode(now, echoesLate)
	}
}

// judgeTrial resumes the submissions if a batch has brought the trial back in time.
func (b *Batcher) judgeTrial(now time.Duration, version uint64) {
	e := &b.echoes
	if !e.trial.isEchoedBy(version) {
		return
	}
	if now-e.trial.at <= b.maxEcho() {
		b.updateMode(now, trialTimely)
	}
	e.trial = sentChange{}
}

// resetTrials ends the backoff, so that a bypassing member submits its next change as a trial. It is called for each new series of
// batches, which may come from a better collector.
func (e *echoes) resetTrials() {
	e.trialAt = 0
	e.backoff = 0
}

// scheduleTrial doubles the pause before the next trial. Earlier late echoes no longer count after it.
func (b *Batcher) scheduleTrial(now time.Duration) {
	e := &b.echoes
	e.lateness = 0
	e.backoff = min(max(2*e.backoff, minBackoff*b.interval), maxBackoff*b.interval)
	e.trialAt = now + e.backoff
}
