package main

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

const zoneCount = 3

// zoneOf returns the zone of a member: that of member i is i % zoneCount.
func zoneOf(name string) int {
	i, _ := strconv.Atoi(strings.TrimPrefix(name, "node-"))
	return i % zoneCount
}

// startInZone starts a member of nekton that is told its zone.
func startInZone(name string, h *host, seed string) (peer, string, error) {
	c := nekton.Config{Name: name, Zone: fmt.Sprint("eu-west-", zoneOf(name)), Network: h, Logger: slog.New(slog.DiscardHandler)}
	if seed != "" {
		c.Join = []string{seed}
	}
	n, err := nekton.Start(c)
	return ours{n}, h.addr, err
}

// A zoneMeter counts the bytes between zones, in the same way as a host counts all of its own.
type zoneMeter struct {
	zoneAt   sync.Map // by the address at which a member listens
	crossing atomic.Int64
}

// metering returns a kind whose members are counted.
func (m *zoneMeter) metering(start kind) kind {
	return func(name string, h *host, seed string) (peer, string, error) {
		h.Network = meteredHost{h.Network, m, zoneOf(name)}
		return start(name, h, seed)
	}
}

type meteredHost struct {
	nekton.Network
	meter *zoneMeter
	zone  int
}

func (h meteredHost) count(peer net.Addr, bytes int) {
	if zone, _ := h.meter.zoneAt.Load(peer.String()); zone != h.zone {
		h.meter.crossing.Add(int64(bytes))
	}
}

func (h meteredHost) ListenPacket(network, address string) (net.PacketConn, error) {
	c, err := h.Network.ListenPacket(network, address)
	if err != nil {
		return nil, err
	}
	h.meter.zoneAt.Store(c.LocalAddr().String(), h.zone)
	return meteredPackets{c, h}, nil
}

func (h meteredHost) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := h.Network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return meteredStream{c, h}, nil
}

type meteredPackets struct {
	net.PacketConn
	host meteredHost
}

func (p meteredPackets) WriteTo(b []byte, to net.Addr) (int, error) {
	p.host.count(to, len(b)+headers)
	return p.PacketConn.WriteTo(b, to)
}

type meteredStream struct {
	net.Conn
	host meteredHost
}

func (s meteredStream) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	s.host.count(s.RemoteAddr(), n)
	return n, err
}

func (s meteredStream) Write(b []byte) (int, error) {
	s.host.count(s.RemoteAddr(), len(b))
	return s.Conn.Write(b)
}

// A zoneRun is a cluster in three zones, and how long each load lasts.
type zoneRun struct {
	*cluster
	meter *zoneMeter
	span  time.Duration
}

// repeat calls act at an interval for the span. It returns the number of calls, the bytes that have crossed zones, and all bytes.
func (r zoneRun) repeat(interval time.Duration, act func(call int)) (calls, crossing, all float64) {
	count := int(r.span / interval)
	before := r.meter.crossing.Load()
	u := r.during(1, func() {
		for call := range count {
			act(call)
			time.Sleep(interval)
		}
	})
	return float64(count), float64(r.meter.crossing.Load() - before), u.bytes
}

func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b)
	return b
}

// metadataShare returns the share of all bytes that crosses zones while the members take turns to change a value, ten times a second.
func (r zoneRun) metadataShare(t *testing.T, size int) float64 {
	latest := map[string]string{}
	_, crossing, all := r.repeat(100*time.Millisecond, func(call int) {
		i := call % len(r.all)
		latest[name(i)] = hex.EncodeToString(randomBytes(size / 2))
		r.all[i].publish(latest[name(i)])
	})
	for of, value := range latest {
		until(t, time.Now(), r.all, func(m peer) bool { return m.reads(of) == value })
	}
	return crossing / all
}

// broadcastFactor returns the bytes that cross zones at 20 kB/s, divided by the minimum: each message once for each other zone.
func (r zoneRun) broadcastFactor() (factor, delivered float64) {
	var deliveries atomic.Int64
	r.all[0].listen(func([]byte) {})
	for _, m := range r.all[1:] {
		m.listen(func([]byte) { deliveries.Add(1) })
	}
	messages, crossing, _ := r.repeat(50*time.Millisecond, func(int) { r.all[0].broadcast(randomBytes(broadcastSize)) })
	time.Sleep(30 * time.Second)
	return crossing / (messages * broadcastSize * (zoneCount - 1)), float64(deliveries.Load()) / messages / float64(len(r.all)-1)
}

func (b *bench) zoneRows() {
	const unzoned = 2 // the index of nekton without Config.Zone
	members := b.size.zoned
	var small, large, factor, delivered [3]float64
	for i, start := range []kind{kinds[0], startInZone, unzoned: kinds[1]} {
		b.virtual(func(t *testing.T) {
			meter := new(zoneMeter)
			r := zoneRun{newCluster(t, meter.metering(start), members), meter, b.size.load / 3}
			defer r.stop()
			time.Sleep(20 * time.Second)  // until the joins have been gossiped
			r.metadataShare(t, valueSize) // a member's first value is gossiped differently
			small[i] = r.metadataShare(t, valueSize)
			if i > 0 { // memberlist allows 512 bytes
				large[i] = r.metadataShare(t, 2000)
				time.Sleep(5 * time.Second)
			}
			factor[i], delivered[i] = r.broadcastFactor()
		})
	}
	times := func(factor float64) string { return plain(factor) + " ×" }
	rows := func(what string, ours int) {
		column := [2]int{0, ours}
		b.figure(what+"broadcast bytes across zones, against the minimum", times, func(i int) float64 { return factor[column[i]] })
		b.share(what+"broadcasts delivered", func(i int) float64 { return delivered[column[i]] })
		b.figure(what+"share of metadata bytes across zones", percent, func(i int) float64 { return small[column[i]] })
		b.alone(what+"that share for values of 2 kB", percent(large[ours]))
	}
	rows("{zoned} members with `Config.Zone`: ", 1)
	rows("{zoned} members without `Config.Zone`: ", unzoned)
}
