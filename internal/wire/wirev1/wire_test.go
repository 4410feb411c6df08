package wirev1

import (
	"bytes"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
)

var crab = member.Claim{Name: "crab", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), State: member.Alive,
	Versions: [6]byte{1, 5, 2}, Stamp: member.Stamp{Incarnation: 7}}

func parse(t *testing.T, b string) (swim.Packet, error) {
	t.Helper()
	var p swim.Packet
	err := Wire{}.ParsePacket([]byte(b), &p)
	return p, err
}

func TestADeadMessageWithoutAnotherAccuserIsALeave(t *testing.T) {
	for _, from := range []string{"\xa0", "\xc0", "\xa4crab"} {
		p, err := parse(t, "\x05\x83\xa4From"+from+"\xabIncarnation\x07\xa4Node\xa4crab")
		want := []member.Claim{{Name: "crab", State: member.Left, Stamp: member.Stamp{Incarnation: 7}}}
		if err != nil || !reflect.DeepEqual(p.Claims, want) {
			t.Errorf("from %q: %+v, %v", from, p.Claims, err)
		}
	}
}

func TestEveryMsgpackEncodingOfAFieldIsAccepted(t *testing.T) {
	for _, fields := range []string{
		"\x82\xa4Node\xa4crab\xa5SeqNo\x07",
		"\x82\xa5SeqNo\xcc\x07\xa4Node\xd9\x04crab",
		"\x82\xd9\x05SeqNo\xcd\x00\x07\xa4Node\xc4\x04crab",
		"\xde\x00\x02\xa5SeqNo\xd2\x00\x00\x00\x07\xa4Node\xda\x00\x04crab",
		"\x83\xa5SeqNo\xcf\x00\x00\x00\x00\x00\x00\x00\x07\xa4Node\xa4crab\xa5Later\x92\x81\xa1a\xcb12345678\xd5t12",
	} {
		p, err := parse(t, "\x00"+fields)
		if want := (probe.Message{Kind: probe.Ping, Seq: 7, Name: "crab"}); err != nil || !reflect.DeepEqual(p.Probe, want) {
			t.Errorf("%q: %+v, %v", fields, p.Probe, err)
		}
	}
	for _, fields := range []string{
		"",
		"\x81\xa5SeqNo\xff", // negative
		"\x81\xa5SeqNo\xcf\x00\x00\x00\x01\x00\x00\x00\x00", // too large
		"\x81\xa5SeqNo\xca1234",                             // a float
		"\x81\xa5SeqNo\xa17",                                // a string
		"\x81\xa4Node\x07",                                  // a number
		"\x82\xa5SeqNo\x07",                                 // truncated
		"\x81\xa5Later" + strings.Repeat("\x91", 2000) + "\x00",
		"\xdf\xff\xff\xff\xff",
	} {
		if p, err := parse(t, "\x00"+fields); err == nil {
			t.Errorf("%.20q: %+v", fields, p.Probe)
		}
	}
}

func TestValidMessagesSurviveAMalformedOne(t *testing.T) {
	odd, deaf, reef := crab, crab, crab
	odd.Versions = [6]byte{}
	deaf.Versions = [6]byte{1, 5, 9}
	reef.Name = "reef"
	b := Wire{}.AppendPacket(nil, &swim.Packet{Claims: []member.Claim{crab, odd, deaf, reef}})
	var p swim.Packet
	if err := (Wire{}).ParsePacket(b, &p); err != ErrMalformed || !reflect.DeepEqual(p.Claims, []member.Claim{crab, reef}) {
		t.Errorf("claims %+v, %v", p.Claims, err)
	}
	rows := []repair.Row{{Claim: crab}, {Claim: odd}, {Claim: reef}}
	var f swim.Frame
	err := Wire{}.ParseFrame(Wire{}.AppendFrame(nil, &swim.Frame{Kind: swim.FrameAnswer, Rows: rows, State: []byte("tide")}), &f)
	if err != ErrMalformed || f.Kind != swim.FrameOpen || len(f.Rows) != 2 || string(f.State) != "tide" {
		t.Errorf("frame %+v, %v", f, err)
	}
}

func TestNestedCompoundsRoundTrip(t *testing.T) {
	for _, n := range []int{1, 2, 255, 256, 1000, 5000} {
		var sent, got swim.Packet
		for i := range n {
			sent.Pieces = append(sent.Pieces, fmt.Append(nil, i))
		}
		b := Wire{}.AppendPacket(nil, &sent)
		if err := (Wire{}).ParsePacket(b, &got); err != nil || !reflect.DeepEqual(got.Pieces, sent.Pieces) {
			t.Errorf("%d messages became %d, %v", n, len(got.Pieces), err)
		}
	}
}

func TestSizesAreNeverTooSmall(t *testing.T) {
	long := crab
	long.Name, long.Meta = strings.Repeat("x", 255), make([]byte, maxMeta)
	suspect := member.Claim{Name: "reef", State: member.Suspect}
	p := swim.Packet{From: "heron", ReplyTo: crab.Addr, Probe: probe.Message{Kind: probe.PingReq, Name: "reef", Addr: crab.Addr}}
	size := Wire{}.PacketSize(&p)
	for _, c := range []member.Claim{crab, long, suspect} {
		p.Claims = append(p.Claims, c)
		size += Wire{}.ClaimSize(&c)
		if n := len(Wire{}.AppendPacket(nil, &p)); n > size+len(p.From) {
			t.Errorf("%d claims take %d bytes, expected %d", len(p.Claims), n, size)
		}
	}
}

func TestAcksWithoutPayloadCarryTheFingerprint(t *testing.T) {
	ack := probe.Message{Kind: probe.Ack, Seq: 7}
	carrying := ack
	carrying.Payload = []byte("tide")
	for _, p := range []swim.Packet{{Probe: ack, Print: 42}, {Probe: carrying, Print: 42}, {Probe: ack}} {
		var got swim.Packet
		if err := (Wire{}).ParsePacket(Wire{}.AppendPacket(nil, &p), &got); err != nil {
			t.Fatal(err)
		}
		if told := p.Probe.Payload == nil; told && got.Print != p.Print || !told &&
			(got.Print != 0 || !bytes.Equal(got.Probe.Payload, p.Probe.Payload)) {
			t.Errorf("%+v became %+v", p, got)
		}
	}
}

func BenchmarkPacketOf13Claims(b *testing.B) {
	var p swim.Packet
	for range 13 {
		p.Claims = append(p.Claims, crab)
	}
	var bytes []byte
	b.ReportAllocs()
	for b.Loop() {
		bytes = Wire{}.AppendPacket(bytes[:0], &p)
		if err := (Wire{}).ParsePacket(bytes, &p); err != nil {
			b.Fatal(err)
		}
	}
}

func TestTCPAcksCarryTheFingerprint(t *testing.T) {
	for _, print := range []uint64{0, 42} {
		var got swim.Frame
		if err := (Wire{}).ParseFrame(Wire{}.AppendFrame(nil, &swim.Frame{Kind: swim.FrameAck, Seq: 7, Print: print}),
			&got); err != nil || got.Seq != 7 || got.Print != print {
			t.Errorf("fingerprint %d: %+v, %v", print, got, err)
		}
	}
}
