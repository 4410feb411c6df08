package carrier

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/spawn"
	"github.com/nekton-go/nekton/transport"
)

// A tunnel is the transport for a Network without UDP. It sends packets over dedicated TCP connections. Each node dials its own connection
// to a peer, and a response returns on the connection of its request. Such responses carry no piggybacked updates, because they go to an
// ephemeral port and not to the member's address. The first byte of a connection gives its type:
//
//	s │ data of an ordinary connection
//	p │ length 2 │ packet │ length 2 │ packet …
//
// As with UDP, delivery is best effort: a packet is dropped if the connection fails or its queue is full.
type tunnel struct {
	*carrier
	ctx     context.Context
	end     context.CancelFunc
	group   sync.WaitGroup
	packets chan received
	streams chan net.Conn

	mu      sync.Mutex               // guards the fields below
	links   map[netip.AddrPort]*link // packet connections, by remote address
	inbound map[*link]net.Conn       // connections that peers have opened
}

// A link is a packet connection, or an inbound connection whose type byte has not arrived yet.
type link struct {
	out          chan []byte // the send queue
	opened, sent time.Time   // sent is the time of the last outbound packet, or zero if there was none
}

type received struct {
	packet []byte
	from   netip.AddrPort
}

func newLink() *link { return &link{out: make(chan []byte, queueSize), opened: time.Now()} }

const (
	forStream  = 's'
	forPackets = 'p'

	maxInbound = 4096        // concurrent inbound links
	queueSize  = 64          // packets in each send queue, and in the receive queue
	ioTimeout  = time.Second // the timeout for reading the type byte, and for writing one packet

	// dialTimeout limits the opening of a packet connection. It is short, because the address may be forged.
	dialTimeout = 2 * time.Second

	idleTimeout = 5 * time.Minute // a connection that receives nothing for this long is closed
)

func newTunnel(c *carrier) *tunnel {
	l := &tunnel{carrier: c, packets: make(chan received, queueSize), streams: make(chan net.Conn), links: map[netip.AddrPort]*link{},
		inbound: map[*link]net.Conn{}}
	l.ctx, l.end = context.WithCancel(context.Background())
	spawn.Go(&l.group, l.accept)
	return l
}

func (l *tunnel) ReadPacket(b []byte) (int, netip.AddrPort, error) {
	select {
	case p := <-l.packets:
		l.in.Add(1)
		l.bytesIn.Add(uint64(len(p.packet)))
		return copy(b, p.packet), p.from, nil
	case <-l.ctx.Done():
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (l *tunnel) WritePacket(b []byte, to netip.AddrPort) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return net.ErrClosed
	}
	link := l.links[to]
	if link == nil {
		link = newLink()
		l.links[to] = link
		spawn.Go(&l.group, func() {
			defer l.drop(to, link)
			ctx, cancel := context.WithTimeout(l.ctx, dialTimeout)
			conn, err := l.open(ctx, to, forPackets)
			cancel()
			if err == nil {
				l.carry(conn, to, link.out)
			}
		})
	}
	link.sent = time.Now()
	select {
	case link.out <- append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...):
		l.out.Add(1)
		l.bytesOut.Add(uint64(len(b)))
	default:
	}
	return nil
}

func (l *tunnel) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return l.open(ctx, to, forStream)
}

func (l *tunnel) open(ctx context.Context, to netip.AddrPort, use byte) (net.Conn, error) {
	conn, err := l.carrier.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // with TLS, the first write can block on the handshake
	if _, err := conn.Write([]byte{use}); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// accept accepts inbound connections, and dispatches each by its type byte.
func (l *tunnel) accept() {
	for {
		conn, err := l.carrier.Accept()
		if err != nil {
			l.end()
			return
		}
		from, link := transport.AddrOf(conn.RemoteAddr()), l.addInbound(conn)
		spawn.Go(&l.group, func() {
			defer l.drop(from, link)
			defer l.closeAtEnd(conn)()
			use := make([]byte, 1)
			_ = conn.SetDeadline(time.Now().Add(ioTimeout))
			_, err := io.ReadFull(conn, use)
			_ = conn.SetDeadline(time.Time{})
			switch {
			case err == nil && use[0] == forStream:
				select {
				case l.streams <- conn:
					return
				case <-l.ctx.Done():
				}
			case err == nil && use[0] == forPackets:
				l.mu.Lock()
				l.links[from] = link
				l.mu.Unlock()
				l.carry(conn, from, link.out)
				return
			}
			_ = conn.Close()
		})
	}
}

// addInbound registers an inbound connection. At the limit, it evicts the connection that was least recently used for sending. A node
// responds only to authenticated packets, so connections of unauthenticated peers are evicted first, oldest first.
func (l *tunnel) addInbound(conn net.Conn) *link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.inbound) == maxInbound {
		least := slices.MinFunc(slices.Collect(maps.Keys(l.inbound)), func(a, b *link) int {
			return cmp.Or(a.sent.Compare(b.sent), a.opened.Compare(b.opened))
		})
		closing := l.inbound[least]
		spawn.Go(&l.group, func() { _ = closing.Close() }) // with TLS, Close can block
		delete(l.inbound, least)
		l.refused.Add(1)
	}
	link := newLink()
	l.inbound[link] = conn
	return link
}

func (l *tunnel) Accept() (net.Conn, error) {
	select {
	case conn := <-l.streams:
		return conn, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// carry sends and receives packets on conn until it fails or idleTimeout expires.
func (l *tunnel) carry(conn net.Conn, peer netip.AddrPort, out chan []byte) {
	defer l.closeAtEnd(conn)()
	over := make(chan struct{})
	spawn.Go(&l.group, func() {
		defer conn.Close()
		for {
			select {
			case b := <-out:
				_ = conn.SetWriteDeadline(time.Now().Add(ioTimeout))
				if _, err := conn.Write(b); err != nil {
					return
				}
			case <-over:
				return
			}
		}
	})
	defer close(over)
	head := make([]byte, 2)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(idleTimeout))
		if _, err := io.ReadFull(conn, head); err != nil {
			return
		}
		var packet bytes.Buffer // grows with the bytes received, because the declared length is untrusted
		if _, err := io.CopyN(&packet, conn, int64(binary.BigEndian.Uint16(head))); err != nil {
			return
		}
		select {
		case l.packets <- received{packet.Bytes(), peer}:
		default: // the receive queue is full: drop the packet
		}
	}
}

// closeAtEnd arranges for conn to be closed when the transport closes. Calling stop cancels that.
func (l *tunnel) closeAtEnd(conn net.Conn) (stop func() bool) {
	return context.AfterFunc(l.ctx, func() { _ = conn.Close() })
}

// drop unregisters a link.
func (l *tunnel) drop(peer netip.AddrPort, link *link) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.inbound, link)
	if l.links[peer] == link {
		delete(l.links, peer)
	}
}

func (l *tunnel) Close() error {
	l.mu.Lock()
	l.end()
	l.mu.Unlock()
	err := l.carrier.Close()
	l.group.Wait()
	return err
}
