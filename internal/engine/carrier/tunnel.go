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
	t := &tunnel{
		carrier: c,
		packets: make(chan received, queueSize),
		streams: make(chan net.Conn),
		links:   map[netip.AddrPort]*link{},
		inbound: map[*link]net.Conn{},
	}
	t.ctx, t.end = context.WithCancel(context.Background())
	t.group.Go(t.accept)
	return t
}

func (t *tunnel) ReadPacket(b []byte) (int, netip.AddrPort, error) {
	select {
	case p := <-t.packets:
		t.in.Add(1)
		t.bytesIn.Add(uint64(len(p.packet)))
		return copy(b, p.packet), p.from, nil
	case <-t.ctx.Done():
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (t *tunnel) WritePacket(b []byte, to netip.AddrPort) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return net.ErrClosed
	}

	link := t.links[to]
	if link == nil {
		link = newLink()
		t.links[to] = link
		t.group.Go(func() { t.runOutbound(to, link) })
	}

	link.sent = time.Now()
	select {
	case link.out <- append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...):
		t.out.Add(1)
		t.bytesOut.Add(uint64(len(b)))
	default: // the send queue is full, so the packet is dropped
	}
	return nil
}

// runOutbound opens a packet connection, and carries its packets until it ends.
func (t *tunnel) runOutbound(to netip.AddrPort, link *link) {
	defer t.drop(to, link)
	ctx, cancel := context.WithTimeout(t.ctx, dialTimeout)
	conn, err := t.open(ctx, to, forPackets)
	cancel()
	if err == nil {
		t.carry(conn, to, link.out)
	}
}

func (t *tunnel) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return t.open(ctx, to, forStream)
}

// open dials a connection, and sends its type byte.
func (t *tunnel) open(ctx context.Context, to netip.AddrPort, connType byte) (net.Conn, error) {
	conn, err := t.carrier.Dial(ctx, to)
	if err != nil {
		return nil, err
	}

	// With TLS, the first write can block on the handshake.
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	if _, err := conn.Write([]byte{connType}); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// accept accepts inbound connections until the listener is closed.
func (t *tunnel) accept() {
	for {
		conn, err := t.carrier.Accept()
		if err != nil {
			t.end()
			return
		}
		from := transport.AddrOf(conn.RemoteAddr())
		link := t.addInbound(conn)
		t.group.Go(func() { t.runInbound(conn, from, link) })
	}
}

// runInbound reads the type byte of a connection. It then passes the connection to Accept, or carries its packets until it ends.
func (t *tunnel) runInbound(conn net.Conn, from netip.AddrPort, link *link) {
	defer t.drop(from, link)
	stop := t.closeAtEnd(conn)
	defer stop()

	connType := make([]byte, 1)
	_ = conn.SetDeadline(time.Now().Add(ioTimeout))
	_, err := io.ReadFull(conn, connType)
	_ = conn.SetDeadline(time.Time{})

	switch {
	case err == nil && connType[0] == forStream:
		select {
		case t.streams <- conn:
			return
		case <-t.ctx.Done():
		}
	case err == nil && connType[0] == forPackets:
		t.mu.Lock()
		t.links[from] = link
		t.mu.Unlock()
		t.carry(conn, from, link.out)
		return
	}
	_ = conn.Close()
}

// addInbound registers an inbound connection. At the limit, it evicts the connection that was least recently used for sending. A node
// responds only to authenticated packets, so connections of unauthenticated peers are evicted first, oldest first.
func (t *tunnel) addInbound(conn net.Conn) *link {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.inbound) == maxInbound {
		least := slices.MinFunc(slices.Collect(maps.Keys(t.inbound)), func(a, b *link) int {
			return cmp.Or(a.sent.Compare(b.sent), a.opened.Compare(b.opened))
		})
		closing := t.inbound[least]
		t.group.Go(func() { _ = closing.Close() }) // with TLS, Close can block
		delete(t.inbound, least)
		t.refused.Add(1)
	}
	link := newLink()
	t.inbound[link] = conn
	return link
}

func (t *tunnel) Accept() (net.Conn, error) {
	select {
	case conn := <-t.streams:
		return conn, nil
	case <-t.ctx.Done():
		return nil, net.ErrClosed
	}
}

// carry sends and receives packets on conn until it fails or idleTimeout expires.
func (t *tunnel) carry(conn net.Conn, peer netip.AddrPort, out chan []byte) {
	stop := t.closeAtEnd(conn)
	defer stop()

	over := make(chan struct{})
	t.group.Go(func() {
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
		case t.packets <- received{packet.Bytes(), peer}:
		default: // the receive queue is full, so the packet is dropped
		}
	}
}

// closeAtEnd arranges for conn to be closed when the transport closes. Calling stop cancels that.
func (t *tunnel) closeAtEnd(conn net.Conn) (stop func() bool) {
	return context.AfterFunc(t.ctx, func() { _ = conn.Close() })
}

// drop unregisters a link.
func (t *tunnel) drop(peer netip.AddrPort, link *link) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.inbound, link)
	if t.links[peer] == link {
		delete(t.links, peer)
	}
}

func (t *tunnel) Close() error {
	t.mu.Lock()
	t.end()
	t.mu.Unlock()
	err := t.carrier.Close()
	t.group.Wait()
	return err
}
