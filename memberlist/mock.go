package memberlist

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// A MockNetwork is an in-memory network for tests. For partitions and packet loss, see package nektontest.
type MockNetwork struct {
	mu    sync.Mutex
	hosts map[string]*MockTransport // by address
}

// A MockTransport is a [Transport] on a [MockNetwork]. It drops no packets, and has no limit on their size.
type MockTransport struct {
	network *MockNetwork
	addr    net.TCPAddr
	packets chan *Packet
	streams chan net.Conn
	life    context.Context // ends with Shutdown
	end     context.CancelFunc
}

// NewTransport adds a host with a new address to the network. The name argument is ignored.
func (n *MockNetwork) NewTransport(string) *MockTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	t := &MockTransport{network: n, packets: make(chan *Packet), streams: make(chan net.Conn)}
	t.addr = net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1 + len(n.hosts)}
	t.life, t.end = context.WithCancel(context.Background())
	if n.hosts == nil {
		n.hosts = map[string]*MockTransport{}
	}
	n.hosts[t.addr.String()] = t
	return t
}

func (t *MockTransport) at(addr string) (*MockTransport, error) {
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	if to := t.network.hosts[addr]; to != nil && to.life.Err() == nil {
		return to, nil
	}
	return nil, fmt.Errorf("memberlist: no mock transport at %s", addr)
}

// FinalAdvertiseAddr implements [Transport].
func (t *MockTransport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.IP, t.addr.Port, nil
}

// WriteTo implements [Transport].
func (t *MockTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	to, err := t.at(addr)
	if err == nil {
		go func() {
			select {
			case to.packets <- &Packet{b, &t.addr, time.Now()}:
			case <-to.life.Done():
			}
		}()
	}
	return time.Now(), err
}

// DialTimeout implements [Transport].
func (t *MockTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	to, err := t.at(addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(to.life, timeout)
	defer cancel()
	ours, theirs := net.Pipe()
	select {
	case to.streams <- theirs:
		return ours, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// PacketCh implements [Transport].
func (t *MockTransport) PacketCh() <-chan *Packet { return t.packets }

// StreamCh implements [Transport].
func (t *MockTransport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements [Transport].
func (t *MockTransport) Shutdown() error { t.end(); return nil }
