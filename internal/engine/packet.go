package engine

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/transport"
)

// read gives the node every packet.
func (e *Engine) read() {
	buffer, out := make([]byte, transport.PacketBuffer), new(output)
	p := new(swim.Packet)
	for {
		size, from, err := e.cfg.Transport.ReadPacket(buffer)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		if !e.listensTo(from.Addr()) {
			e.reject(anotherNetwork, from)
			continue
		}
		to := e
		if e.cfg.Other != nil && size > 0 && seal.WireOf(buffer[0]) == seal.Memberlist {
			to = e.cfg.Other(false)
		}
		if to != nil {
			to.receive(buffer[:size], from, p, out)
		}
	}
}

// listensTo reports whether a host may send to us. On memberlist's wire every one may, since members behind a router send
// from another address than the one where they live.
func (e *Engine) listensTo(host netip.Addr) bool {
	return e.cfg.Wire.Memberlist() || member.Within(e.cfg.Networks, host)
}

// receive gives a packet to the node. It works in the memory of p and out.
func (e *Engine) receive(packet []byte, from netip.AddrPort, p *swim.Packet, out *output) {
	message, why := e.cfg.Layer.Open(&out.buffers, packet)
	if message == nil {
		e.reject(why.String(), from)
		return
	}
	if err := e.cfg.Wire.ParsePacket(message, p); err != nil {
		e.reject(err.Error(), from) // p still has all that could be read
	}
	for i := range p.Claims {
		p.Claims[i].Addr = fields.WithZone(p.Claims[i].Addr, from.Addr().Zone())
	}
	if e.cfg.Admit != nil {
		p.Claims = slices.DeleteFunc(p.Claims, func(c member.Claim) bool { return !e.admits(&c) })
	}
	e.mu.Lock()
	closed := e.closed
	if !closed {
		now := time.Since(e.began)
		if e.cfg.Inspector != nil && p.Probe.Kind == probe.Ack {
			e.cfg.Inspector.NoteAck(p.Probe.Seq)
		}
		e.node.Receive(now, from, p)
		e.noteFingerprint(p.From, p.Print)
		e.collect(now, out)
	}
	e.mu.Unlock()
	if !closed {
		e.carryOut(out)
	}
}

// post sends a packet, unless there is nothing in it. It does not wait for a transport of the program, since we have
// to go on answering others. Such a transport gets the packet only after the given time.
func (e *Engine) post(p *swim.Packet, out *output, after time.Duration) {
	packet, to := e.pack(p, out), p.To
	switch {
	case len(packet) == 0:
		return
	case e.cfg.Send == nil:
		e.log(e.cfg.Transport.WritePacket(packet, to.Addr), to)
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.closed && e.sending.Load() < maxSending {
		e.sending.Add(1)
		e.spawn(func() {
			defer e.sending.Add(-1)
			time.Sleep(after)
			e.log(e.cfg.Send(packet, to), to)
		})
	}
}

// pack returns the bytes of a packet; none, if there is nothing in it.
func (e *Engine) pack(p *swim.Packet, out *output) []byte {
	if out.message = e.cfg.Wire.AppendPacket(out.message[:0], p); len(out.message) == 0 {
		return nil
	}
	packet := e.cfg.Layer.Seal(&out.buffers, out.message)
	if e.cfg.Send != nil {
		return bytes.Clone(packet)
	}
	return packet
}
