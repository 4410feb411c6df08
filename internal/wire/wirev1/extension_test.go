package wirev1

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
)

func extendedPacket() *swim.Packet {
	return &swim.Packet{Probe: probe.Message{Kind: probe.Nack, Seq: 1, Refused: true}, Claims: []member.Claim{
		{Name: "a", State: member.Suspect, From: "b", Refused: true}, {Name: "c", State: member.Dead, From: "b", Refused: true},
	}}
}

func TestRefusalsAreWrittenAndReadOnlyIfEnabled(t *testing.T) {
	on, off, plain := Wire{Refusals: true}, Wire{}, extendedPacket()
	plain.Probe.Refused, plain.Claims[0].Refused, plain.Claims[1].Refused = false, false, false
	if got, want := off.AppendPacket(nil, extendedPacket()), on.AppendPacket(nil, plain); !bytes.Equal(got, want) {
		t.Errorf("wrote % x, want % x", got, want)
	}
	p := extendedPacket()
	b := on.AppendPacket(nil, p)
	for w, want := range map[Wire]*swim.Packet{on: p, off: plain} {
		if got := new(swim.Packet); w.ParsePacket(b, got) != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v read %+v, want %+v", w, got, want)
		}
	}
	if size := on.PacketSize(p) + on.ClaimSize(&p.Claims[0]) + on.ClaimSize(&p.Claims[1]); size < len(b) {
		t.Errorf("the packet has %d bytes, and %d were announced", len(b), size)
	}
}

func TestTheExtensionFollowsTheFieldsOfMemberlist(t *testing.T) {
	const want = "\x02\x83\xa7Payload\xc0\xa5SeqNo\x07\xa6Nekton\xa2hi"
	var w Wire
	var p swim.Packet
	b := w.AppendPacket(nil, &swim.Packet{Probe: probe.Message{Kind: probe.Ack, Seq: 7}, Extension: []byte("hi")})
	if err := w.ParsePacket(b, &p); string(b) != want || err != nil || string(p.Extension) != "hi" {
		t.Errorf("packet %q has the extension %q, %v", b, p.Extension, err)
	}
	if b := w.AppendFrame(nil, &swim.Frame{Kind: swim.FrameAck, Seq: 7, State: []byte("hi")}); string(b) != want {
		t.Errorf("frame %q", b)
	}
	for _, kind := range []swim.FrameKind{swim.FramePing, swim.FrameAck} {
		var f swim.Frame
		if err := w.ParseFrame(w.AppendFrame(nil, &swim.Frame{Kind: kind, State: []byte("hi")}), &f); err != nil || string(f.State) != "hi" {
			t.Errorf("frame of kind %d has the state %q, %v", kind, f.State, err)
		}
	}
}
