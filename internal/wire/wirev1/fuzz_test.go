package wirev1

import (
	"bufio"
	"bytes"
	"net/netip"
	"reflect"
	"testing"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

func seeds(f *testing.F, packets bool) {
	vectors(f, func(v vector, message []byte) {
		if packets == (v.Direction == "packet") {
			f.Add(message)
		}
	})
}

// variableSize returns the total length of the variable-length fields of the updates.
func variableSize(claims []member.Claim) (n int) {
	for _, c := range claims {
		n += len(c.Name) + len(c.From) + len(c.Meta)
	}
	return n
}

func FuzzPacket(f *testing.F) {
	w := Wire{Refusals: true}
	seeds(f, true)
	f.Add(w.AppendPacket(nil, extendedPacket()))
	f.Fuzz(func(t *testing.T, b []byte) {
		var p, again swim.Packet
		err := w.ParsePacket(b, &p)
		if len(p.Claims)+len(p.Pieces) > maxMessages || variableSize(p.Claims) > len(b) {
			t.Fatalf("%d bytes became %d claims and %d pieces", len(b), len(p.Claims), len(p.Pieces))
		}
		if err != nil {
			return
		}
		for i := range p.Claims {
			if c := &p.Claims[i]; c.State == member.Suspect && c.From == "" {
				c.From = p.From // the encoder substitutes the sender for an empty From
			}
		}
		if err := w.ParsePacket(w.AppendPacket(nil, &p), &again); err != nil || !reflect.DeepEqual(p, again) {
			t.Fatalf("%+v\nbecame %+v, %v", p, again, err)
		}
	})
}

func FuzzFrame(f *testing.F) {
	seeds(f, false)
	f.Add(Wire{}.AppendFrame(nil, &swim.Frame{Kind: swim.FramePing, State: []byte("query")}))
	row := repair.Row{Claim: member.Claim{Name: "a", Addr: netip.MustParseAddrPort("10.0.0.1:7946"), State: member.Alive,
		Versions: [6]byte{1, 5, 2}}}
	table := Wire{}.AppendFrame(nil, &swim.Frame{Kind: swim.FrameOpen, Join: true, Rows: []repair.Row{row}})
	f.Add(append([]byte{typeUser}, table[1:]...)) // a user message has no member list, even if its header declares one
	f.Fuzz(func(t *testing.T, b []byte) {
		var frame, again swim.Frame
		err := Wire{}.ParseFrame(b, &frame)
		claims := 0
		for _, row := range frame.Rows {
			claims += variableSize([]member.Claim{row.Claim})
		}
		if claims+len(frame.State) > len(b) {
			t.Fatalf("%d bytes became %+v", len(b), frame)
		}
		// ReadMessage must accept every message that ParseFrame accepts.
		var into bytes.Buffer
		message, readErr := ReadMessage(&into, bufio.NewReader(bytes.NewReader(b)), MaxMessage)
		if err == nil && (readErr != nil || !bytes.HasPrefix(b, message)) {
			t.Fatalf("read % x, %v", message, readErr)
		}
		if err != nil {
			return
		}
		err = Wire{}.ParseFrame(Wire{}.AppendFrame(nil, &frame), &again)
		if len(frame.Rows) == 0 {
			frame.Rows, again.Rows = []repair.Row{}, []repair.Row{}
		}
		if err != nil || !reflect.DeepEqual(frame, again) {
			t.Fatalf("%+v\nbecame %+v, %v", frame, again, err)
		}
	})
}

func FuzzDecompress(f *testing.F) {
	f.Add(new(Packer).Compress(nil, []byte("tide tide tide"), nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		const limit = 1 << 16
		if plain, err := new(Packer).Decompress(nil, b, limit, nil, nil); len(plain) > limit || err != nil && plain != nil {
			t.Fatalf("%d bytes, %v", len(plain), err)
		}
		plain, err := new(Packer).Decompress(nil, new(Packer).Compress(nil, b, nil), len(b), nil, nil)
		if err != nil || !bytes.Equal(plain, b) {
			t.Fatalf("% x became % x, %v", b, plain, err)
		}
	})
}
