package transport

import (
	"context"
	"net"
	"net/netip"
)

// OpenExempt is like [Streams.Open], but takes no outbound slot. Use it for connections that stay open, so that they cannot block
// others. The caller must limit their number itself.
func (s *Streams) OpenExempt(ctx context.Context, to netip.AddrPort, handle Handler) error {
	if !s.join() {
		return net.ErrClosed
	}
	defer s.group.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	err := s.run(ctx, to, handle)
	if err != nil && s.life.Err() != nil {
		return net.ErrClosed
	}
	return err
}
