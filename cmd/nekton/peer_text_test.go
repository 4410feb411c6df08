package main

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"unicode"

	"github.com/nekton-go/nekton/internal/encoding/fields"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// mockNode answers every query on a loopback port with the same JSON.
func mockNode(t *testing.T, answer string) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	const answerEntry = 9 // docs/internals/wire-v2.md
	f := swim.Frame{Kind: swim.FrameAck, State: fields.Append([]byte{answerEntry}, answer)}
	f.From.Claim = member.Claim{Name: "m", State: member.Alive, Addr: netip.MustParseAddrPort(l.Addr().String())}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			framing := seal.V2(nil).Stream(new(seal.Buffers), conn, transport.Limits{}, false)
			if _, err := framing.Next(); err == nil {
				_ = framing.Write(wirev2.New("").AppendFrame(nil, &f))
			}
			_ = conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestAPeersTextCannotControlTheTerminal(t *testing.T) {
	const text = "\u009b2J\u202e\\u001b[2J\\r"
	at := mockNode(t, strings.ReplaceAll(`{"name":"m","time":"2026-01-01T00:00:00Z",
		"voters":["$"],"changes":[{"member":"m","what":"moved","addr":"[fe80::1%$]:1"}],
		"members":[{"name":"m","state":"alive","addr":"[fe80::1%$]:1","release":"$","check":"$","values":{"$":["$"]}}]}`, "$", text))
	for _, args := range [][]string{{"members", at}, {"members", at, "-json"}, {"why", at, "m"}, {"why", at, "m", "-json"}} {
		code, out, errs := runs(t, args...)
		if code != exitOK || !strings.Contains(out, `\u009b2J\u202e`) ||
			strings.ContainsFunc(out, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
			t.Errorf("%v: status %d: %q %s", args, code, out, errs)
		}
	}
}

// The port of a stopped process accepts connections and sends nothing.
func TestPageGivesUpOnASilentPort(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel() // it waits for queryTimeout
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if code, _, errs := runs(t, "page", silent.Addr().String()); code != exitFailed || !strings.Contains(errs, "no response") {
		t.Errorf("status %d: %s", code, errs)
	}
}
