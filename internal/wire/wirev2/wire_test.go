package wirev2

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/probe"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

var (
	here  = netip.MustParseAddrPort("10.0.0.7:7946")
	there = netip.MustParseAddrPort("[2001:db8::1]:7946")
	life  = member.Life{Generation: 2, Boot: 300}
	claim = member.Claim{Name: "crab", Addr: here, Stamp: member.Stamp{Life: life, Incarnation: 5}, State: member.Suspect, From: "eel",
		Refused: true}
)

// samples has every kind of packet and frame.
func samples() (packets []swim.Packet, frames []swim.Frame) {
	for _, m := range []probe.Message{
		{}, {Kind: probe.Ping, Seq: 1, Name: "crab"}, {Kind: probe.Ping, Seq: 1, Name: "crab", Life: life},
		{Kind: probe.PingReq, Seq: 2, Name: "crab", Addr: there, Wait: 500 * time.Millisecond},
		{Kind: probe.Ack, Seq: 3}, {Kind: probe.Nack, Seq: 4, Refused: true},
	} {
		packets = append(packets, swim.Packet{From: "eel", Print: 6, Probe: m, For: 12, Claims: []member.Claim{claim},
			Pieces: [][]byte{{1}, {2, 3}}})
	}
	row := repair.Row{Claim: claim, Values: []byte("digest")}
	for kind := swim.FrameOpen; kind < swim.FrameRefusal; kind++ {
		f := swim.Frame{Kind: kind, From: row, Rows: []repair.Row{row}, State: []byte("state")}
		switch kind {
		case swim.FrameOpen:
			f.Join, f.Sums = true, []uint64{7, 8}
		case swim.FrameAnswer:
			f.Buckets = []uint8{9}
		case swim.FramePing, swim.FrameAck, swim.FrameMessage:
			f.Seq, f.Print, f.Name, f.Life = 10, 11, "crab", life
		}
		frames = append(frames, f)
	}
	return packets, append(frames, swim.Frame{Kind: swim.FrameRefusal, Refusal: "another cluster"})
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	w := New("reef")
	packets, frames := samples()
	for _, p := range packets {
		var got swim.Packet
		b := w.AppendPacket(nil, &p)
		if err := w.ParsePacket(b, &got); err != nil || !reflect.DeepEqual(got, p) {
			t.Errorf("%+v became %+v, %v", p, got, err)
		}
		if size := w.PacketSize(&p) + len(p.Claims)*w.ClaimSize(&claim) + 5; len(b) > size {
			t.Errorf("a packet that was to have %d bytes at most has %d", size, len(b))
		}
	}
	for _, f := range frames {
		var got swim.Frame
		if err := w.ParseFrame(w.AppendFrame(nil, &f), &got); err != nil || !reflect.DeepEqual(got, f) {
			t.Errorf("%+v became %+v, %v", f, got, err)
		}
	}
}

func TestAnotherClusterIsToldApart(t *testing.T) {
	packets, frames := samples()
	var p swim.Packet
	var f swim.Frame
	if err := New("reef").ParsePacket(New("lagoon").AppendPacket(nil, &packets[0]), &p); !errors.Is(err, ErrCluster) {
		t.Errorf("a packet: %v", err)
	}
	if err := New("reef").ParseFrame(New("lagoon").AppendFrame(nil, &frames[0]), &f); !errors.Is(err, ErrCluster) {
		t.Errorf("a frame: %v", err)
	}
	if err := New("reef").ParseFrame(New("lagoon").AppendFrame(nil, &frames[len(frames)-1]), &f); err != nil {
		t.Errorf("a refusal has to be understood by everybody: %v", err)
	}
}

// Memory grows with the bytes that arrive, and not with the count that they announce.
func TestACountThatIsALieTakesNoMemory(t *testing.T) {
	_, frames := samples()
	w, f := New("reef"), frames[0]
	f.Rows, f.State, f.Sums = nil, nil, nil
	b := w.AppendFrame(nil, &f)
	b = append(binary.AppendUvarint(b[:len(b)-1], 1<<20), make([]byte, 1<<20)...) // a million rows, of which the first is malformed
	var got swim.Frame
	if err := w.ParseFrame(b, &got); err == nil || cap(got.Rows) > 10 {
		t.Errorf("%v, and room for %d rows", err, cap(got.Rows))
	}
}

// documented returns the bytes of the first example after a text in docs/internals/wire-v2.md. Two spaces separate the bytes of each line
// from their annotation.
func documented(t *testing.T, after string) []byte {
	t.Helper()
	page, err := os.ReadFile("../../../docs/internals/wire-v2.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile(regexp.QuoteMeta(after) + "[^`]*```([^`]+)```").FindSubmatch(page)
	if block == nil {
		t.Fatalf("the page has no example after %q", after)
	}
	digits := regexp.MustCompile(`  .*|\s`).ReplaceAll(block[1], nil)
	b, err := hex.AppendDecode(nil, digits)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestTheSpecificationsExamplesAreWhatTheEncoderWrites(t *testing.T) {
	w := New("reef")
	ping := swim.Packet{From: "eel", Print: 0x1122334455667788, Probe: probe.Message{Kind: probe.Ping, Seq: 7, Name: "crab"}}
	ack := swim.Packet{From: "crab", Print: 0x1122334455667788, Probe: probe.Message{Kind: probe.Ack, Seq: 7, Payload: []byte{0}}}
	eel := member.Claim{Name: "eel", Addr: here, State: member.Alive, Stamp: member.Stamp{Life: member.Life{Boot: 300}, Incarnation: 1}}
	open := swim.Frame{Kind: swim.FrameOpen, From: repair.Row{Claim: eel}, Join: true}

	for after, got := range map[string][]byte{
		"has nothing to gossip:":  w.AppendPacket(nil, &ping),
		"feature, and responds:":  w.AppendPacket(nil, &ack),
		"with this opening frame": framed(t, w.AppendFrame(nil, &open)),
	} {
		if want := documented(t, after); !bytes.Equal(got, want) {
			t.Errorf("after %q:\nthe encoder writes %x\nthe page has       %x", after, got, want)
		}
	}
}

// framed returns a frame as it travels on a connection without encryption.
func framed(t *testing.T, frame []byte) []byte {
	t.Helper()
	ours, theirs := net.Pipe()
	sent := make(chan error)
	go func() {
		err := seal.V2(nil).Stream(new(seal.Buffers), ours, transport.Limits{}, true).Write(frame)
		sent <- errors.Join(err, ours.Close())
	}()
	b, err := io.ReadAll(theirs)
	if err := errors.Join(err, <-sent); err != nil {
		t.Fatal(err)
	}
	return b
}

// No bytes make the parsers panic, and what they accept has the same meaning when it is written
// again.
func FuzzParse(f *testing.F) {
	w := New("reef")
	packets, frames := samples()
	for _, p := range packets {
		f.Add(w.AppendPacket(nil, &p))
	}
	for _, x := range frames {
		f.Add(w.AppendFrame(nil, &x))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var p, again swim.Packet
		if w.ParsePacket(b, &p) == nil {
			if err := w.ParsePacket(w.AppendPacket(nil, &p), &again); err != nil || !reflect.DeepEqual(p, again) {
				t.Errorf("%+v became %+v, %v", p, again, err)
			}
		}
		var x, y swim.Frame
		if w.ParseFrame(b, &x) == nil {
			x.Foreign = false // what we write is of our cluster
			if err := w.ParseFrame(w.AppendFrame(nil, &x), &y); err != nil || !reflect.DeepEqual(x, y) {
				t.Errorf("%+v became %+v, %v", x, y, err)
			}
		}
	})
}

func TestARefusalForAnotherVersionHasTheReleasedText(t *testing.T) {
	ours, theirs := New("c1", "c1", "c2"), New("c2")
	var f swim.Frame
	err := ours.ParseFrame(theirs.AppendFrame(nil, &swim.Frame{Kind: swim.FramePing}), &f)
	if err != ErrVersion {
		t.Fatalf("the error is %v", err)
	}
	refusal := ours.AppendFrame(nil, &swim.Frame{Kind: swim.FrameRefusal, Refusal: err.Error()})
	if err := theirs.ParseFrame(refusal, &f); err != nil || f.Refusal != "another cluster" {
		t.Errorf("a released node reads %q, with the error %v", f.Refusal, err)
	}
}
