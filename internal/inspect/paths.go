package inspect

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// Probes are small, so an MTU black hole or a firewall that passes only TCP shows late and indirectly. A query can therefore make the node
// test each path to some members: small packets, large packets, and TCP.

const (
	maxTested      = 8                       // members in one test
	testInterval   = 3 * time.Second         // queries within this time share one test
	resultLifetime = 30 * time.Second        // older results are not reported
	recentFailure  = time.Hour               // members that failed longer ago are not tested
	testTimeout    = 1200 * time.Millisecond // for each path
	pingAttempts   = 3                       // packets of each size, since some get lost
)

// Receivers ignore padding, both as a record of a packet and as an entry of a frame.
const (
	paddingRecord   = 2
	framePadding    = 4 << 10 // bytes: several full TCP segments
	paddingOverhead = 4       // bytes: the record's length and kind

	extensionOverhead = 10 // bytes: the name and length of the field that holds the padding on memberlist's wire protocol
)

// A process is a member between two restarts. Its successor may be reachable on other paths.
type process struct {
	name string
	life member.Life
}

// paths holds the state of the path tests.
type paths struct {
	testing chan struct{} // a semaphore that is held during a test; taken before the engine's lock

	// Guarded by the engine's lock:
	testedAt time.Duration // 0 before the first test
	results  map[process]report.Path
	acks     map[uint32]chan struct{} // by sequence number of the ping; sending never blocks
}

// testPaths tests the paths to suspect and failed members, and to random others. If the query ends first, there are no new results.
func (in *Inspector) testPaths(query context.Context) {
	select {
	case in.paths.testing <- struct{}{}: // concurrent queries wait, and get the same results
	case <-query.Done():
		return
	}
	defer func() { <-in.paths.testing }()
	var members []member.Member
	var began time.Duration
	in.engine.Read(func(now time.Duration, n *node.Node) {
		if n.IsOpen() && (in.paths.testedAt == 0 || now >= in.paths.testedAt+testInterval) {
			members, began = pickTargets(now, n.Core().View()), max(1, now)
		}
	})
	if began == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(in.engine.Context(), testTimeout)
	defer cancel()
	defer context.AfterFunc(query, cancel)()
	results, all := make([]report.Path, len(members)), sync.WaitGroup{}
	for i, m := range members {
		all.Add(1)
		go func() { defer all.Done(); results[i] = in.testPath(ctx, &m) }()
	}
	all.Wait()
	if query.Err() != nil {
		return
	}
	in.engine.Read(func(time.Duration, *node.Node) {
		in.paths.testedAt, in.paths.results = began, map[process]report.Path{}
		for i, m := range members {
			in.paths.results[process{m.Name, m.Stamp.Life}] = results[i]
		}
	})
}

func pickTargets(now time.Duration, view member.View) (members []member.Member) {
	for m := range view.All() {
		if (m.State == member.Suspect || m.State == member.Dead && now-m.Since < recentFailure) && len(members) < maxTested/2 {
			members = append(members, m)
		}
	}
	rng := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))
	return append(members, view.Pick(rng, maxTested-len(members), func(m member.Member) bool { return m.State == member.Alive })...)
}

// testPath tests all paths to a member concurrently.
func (in *Inspector) testPath(ctx context.Context, m *member.Member) report.Path {
	var small, large bool
	var all sync.WaitGroup
	all.Add(2)
	go func() { defer all.Done(); small = in.pingUDP(ctx, m, false) }()
	go func() { defer all.Done(); large = in.pingUDP(ctx, m, true) }()
	connected, err := in.pingTCP(ctx, m)
	all.Wait()
	var rejected *seal.RejectedError
	switch {
	case small && large && err == nil:
		return report.Good
	case small && !large:
		return report.NoLong
	case small || large:
		return report.NoStreams
	case err == nil:
		return report.NoPackets
	case transport.IsRefused(err):
		return report.Refusing
	case errors.As(err, &rejected):
		return report.Rejecting
	case connected:
		return report.Hanging
	}
	return report.Nothing
}

// pingUDP reports whether a member acks a ping. A padded ping has the size of the largest packet.
func (in *Inspector) pingUDP(ctx context.Context, m *member.Member, padded bool) bool {
	acked := make(chan struct{}, pingAttempts)
	for range pingAttempts {
		seq, room, budget := rand.Uint32(), 0, 0
		p := swim.Packet{
			To:    probe.Peer{Name: m.Name, Addr: m.Addr},
			Probe: probe.Message{Kind: probe.Ping, Seq: seq, Name: m.Name, Life: m.Stamp.Life},
		}
		in.engine.Read(func(_ time.Duration, n *node.Node) {
			view := n.Core().View()
			p.From, p.Print, room = view.Self().Name, view.Fingerprint(), n.Room()-len(m.Name)-paddingOverhead
			budget = n.Protocol().Budget
			in.paths.acks[seq] = acked
		})
		defer in.engine.Read(func(time.Duration, *node.Node) { delete(in.paths.acks, seq) })
		switch {
		case padded && in.wire.Memberlist(): // a record would be delivered to the application
			p.Extension = noise(budget - in.wire.PacketSize(&p) - extensionOverhead)
		case padded:
			p.For, p.Pieces = swim.Mark(m.Name, m.Stamp.Life), [][]byte{append([]byte{paddingRecord}, make([]byte, max(0, room))...)}
		}
		in.engine.SendPacket(&p)
		select {
		case <-acked:
			return true
		case <-time.After(testTimeout / pingAttempts):
		case <-ctx.Done():
		}
	}
	return false
}

// noise returns padding that compression does not shrink.
func noise(size int) []byte {
	b := make([]byte, max(0, size))
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

// NoteAck is part of [engine.Inspector].
func (in *Inspector) NoteAck(seq uint32) {
	if acked := in.paths.acks[seq]; acked != nil {
		delete(in.paths.acks, seq)
		acked <- struct{}{}
	}
}

// pingTCP sends a ping that fills several TCP segments.
func (in *Inspector) pingTCP(ctx context.Context, m *member.Member) (connected bool, err error) {
	f := swim.Frame{Kind: swim.FramePing, From: in.engine.Self(), Name: m.Name, Life: m.Stamp.Life}
	f.State = entries.Append(nil, entries.Padding, noise(framePadding))
	_, connected, err = in.engine.RoundTrip(ctx, in.engine.Layer(), probe.Peer{Name: m.Name, Addr: m.Addr}, &f)
	return connected, err
}
