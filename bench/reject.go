package main

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const (
	rejectTime    = 3 * time.Second
	rejectMembers = 5 // small clusters have the shortest suspicion timeout
)

// A firewall rejects all inbound traffic of one host at a time. What that host sends still arrives.
type firewall struct{ target atomic.Pointer[host] }

// rejects reports whether inbound traffic of a host is rejected. A nil firewall rejects nothing.
func (f *firewall) rejects(h *host) bool { return f != nil && f.target.Load() == h }

// checkDial returns the error that the firewall causes for a new connection from a host.
func (f *firewall) checkDial(ctx context.Context, from *host, to string) error {
	if f == nil {
		return nil
	}
	if target := f.target.Load(); target != nil && target.addr == to {
		return syscall.ECONNREFUSED
	}
	for f.rejects(from) && ctx.Err() == nil { // the SYN-ACK is rejected, and the SYN is sent again
		time.Sleep(time.Second)
	}
	return ctx.Err()
}

func (p *packets) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := p.PacketConn.ReadFrom(b)
		if err != nil || !p.host.firewall.rejects(p.host) {
			return n, from, err
		}
	}
}

// failsBehindReject reports whether a live member of a new cluster is declared failed while its firewall rejects.
func failsBehindReject(t *testing.T, start kind, trial int) bool {
	c := newCluster(t, start, rejectMembers)
	defer c.stop()
	time.Sleep(time.Minute + time.Duration(trial)*137*time.Millisecond)
	who := trial % rejectMembers
	c.firewall.target.Store(c.hosts[who])
	time.AfterFunc(rejectTime, func() { c.firewall.target.Store(nil) })
	return c.isMissedWithin(who, rejectTime+10*time.Second)
}

// measureRejects returns in how many trials that happens.
func measureRejects(t *testing.T, start kind, trials int) (falsePositives int) {
	for trial := range trials {
		if failsBehindReject(t, start, trial) {
			falsePositives++
		}
	}
	return falsePositives
}
