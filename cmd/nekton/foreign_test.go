package main

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
	"github.com/nekton-go/nekton/transport"
)

// kubectl forwards a port to a member on memberlist's wire. That one does not say its name, and its address is another one.
func TestNobodyIsMarkedIfItIsUnknownWhoWasAsked(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	layer, err := seal.V1(seal.Config{Keyring: new(seal.Keyring)})
	if err != nil {
		t.Fatal(err)
	}
	claim := member.Claim{Name: "store-a", Addr: netip.MustParseAddrPort("10.0.0.7:7946"), State: member.Alive, Versions: [6]byte{1, 5, 2}}
	table := swim.Frame{Kind: swim.FrameOpen, Rows: []repair.Row{{Claim: claim}}}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			framing := layer.Stream(new(seal.Buffers), conn, transport.Limits{}, false)
			if _, err := framing.Next(); err == nil { // the question on nekton's wire is an error
				_ = framing.Write(wirev1.Wire{}.AppendFrame(nil, &table))
			}
			_ = conn.Close()
		}
	}()
	code, out, errs := runs(t, "members", l.Addr().String())
	if code != exitOK || !strings.Contains(out, "store-a") || !strings.Contains(out, "\n1 alive.") || strings.Contains(out, "*") {
		t.Errorf("status %d:\n%s%s", code, out, errs)
	}
}
