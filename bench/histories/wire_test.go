package histories

import (
	"net"
	"time"

	"github.com/nekton-go/nekton/bench/internal/wire"
	"github.com/nekton-go/nekton/transport"
)

// Both libraries define their Address as this struct.
type address = struct{ Addr, Name string }

// A checkedWire is a NodeAwareTransport of either library, which shows its process every destination and every packet.
type checkedWire[P ~wire.Packet, A ~address] struct {
	*wire.Wire[P]
	sender *process
}

func newWire[P ~wire.Packet, A ~address](socket transport.Transport, sender *process) *checkedWire[P, A] {
	return &checkedWire[P, A]{wire.New[P](socket), sender}
}

func (w *checkedWire[P, A]) WriteTo(b []byte, to string) (time.Time, error) {
	return w.WriteToAddress(b, A{Addr: to})
}

func (w *checkedWire[P, A]) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	return w.DialAddressTimeout(A{Addr: to}, timeout)
}

func (w *checkedWire[P, A]) WriteToAddress(b []byte, to A) (time.Time, error) {
	w.sender.checkName(address(to), "WriteToAddress gets a name that belongs to the address")
	w.sender.notePacket(b, address(to).Addr)
	return w.Wire.WriteTo(b, address(to).Addr)
}

func (w *checkedWire[P, A]) DialAddressTimeout(to A, timeout time.Duration) (net.Conn, error) {
	w.sender.checkName(address(to), dialsHaveNames)
	return w.Wire.DialTimeout(address(to).Addr, timeout)
}
