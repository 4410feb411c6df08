package main

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/report"
)

// A cluster without keys recognizes a member's host by the member's address. If that is an alias, the operating system connects from
// another one, so the command has to choose its source address. It does so only once it is treated as a stranger, because firewalls and
// Config.Networks may admit just the default address.

// ownHostTimeout limits that attempt. It includes a path test, which the first query has usually run already.
const ownHostTimeout = 2 * time.Second

// retryAsMemberHost repeats the first query from the address of a live member, if that is one of the host's own. If the node then trusts
// the command, later connections come from that address too. Otherwise the restricted answer is returned.
func (s *source) retryAsMemberHost(ctx context.Context, q report.Question, restricted report.Answer, own []netip.Prefix) report.Answer {
	ctx, cancel := context.WithTimeout(ctx, ownHostTimeout)
	defer cancel()
	list := restricted
	if list.Summary {
		list, _ = s.Inspect(ctx, "", report.Question{NoValues: true}) // a failure leaves no member to choose
	}
	s.dialer.from = localMemberAddr(list.Members, own)
	if !s.dialer.from.IsValid() {
		return restricted
	}
	if a, err := s.Inspect(ctx, "", q); err == nil && !a.Stranger {
		return a
	}
	s.dialer.from = netip.Addr{}
	return restricted
}

// localMemberAddr returns one of the host's own addresses at which a live member runs, or the zero value.
func localMemberAddr(members []report.Member, own []netip.Prefix) netip.Addr {
	for _, m := range members {
		isLive := m.State == report.Alive || m.State == report.Suspect
		if isLive && slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == m.Addr.Addr() }) {
			return m.Addr.Addr()
		}
	}
	return netip.Addr{}
}

// A dialer is the nekton.Network of a command that only sends queries.
type dialer struct {
	from netip.Addr // the preferred source address, if it is valid
}

// Dial falls back to the default source address, since the preferred one may be gone, or of another family than the destination.
func (d *dialer) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if d.from.IsValid() {
		bound := net.Dialer{LocalAddr: &net.TCPAddr{IP: d.from.AsSlice()}}
		if conn, err := bound.DialContext(ctx, network, address); err == nil {
			return conn, nil
		}
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (*dialer) Listen(_, _ string) (net.Listener, error)         { return nil, errors.ErrUnsupported }
func (*dialer) ListenPacket(_, _ string) (net.PacketConn, error) { return nil, errors.ErrUnsupported }
