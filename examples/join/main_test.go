//go:build examples

package main

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// serve answers questions for SRV records with a port of one.test, and questions for addresses with 127.0.0.1.
func serve(t *testing.T, port uint16) *net.Resolver {
	t.Helper()
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		b := make([]byte, 1500)
		for {
			n, from, err := server.ReadFrom(b)
			if err != nil {
				return
			}
			if n > 12 {
				server.WriteTo(answer(b[:n], port), from)
			}
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", server.LocalAddr().String())
	}}
}

// answer answers a question of the domain name system, see RFC 1035 and 2782.
func answer(question []byte, port uint16) []byte {
	end := 12 // of the header; a name follows, which is words with their lengths, and an empty one
	for question[end] != 0 {
		end += 1 + int(question[end])
	}
	kind, records := question[end+1:end+3], byte(1)
	b := slices.Clone(question[:end+5])                                  // the name's end, the type and the class belong to the question, too
	const name, class, life = "\xc0\x0c", "\x00\x01", "\x00\x00\x00\x00" // that of the question, the internet, no time
	switch binary.BigEndian.Uint16(kind) {
	case 1: // A
		b = append(b, name+"\x00\x01"+class+life+"\x00\x04\x7f\x00\x00\x01"...)
	case 33: // SRV: priority, weight, port and target
		b = append(b, name+"\x00\x21"+class+life+"\x00\x10\x00\x00\x00\x00"...)
		b = append(binary.BigEndian.AppendUint16(b, port), "\x03one\x04test\x00"...)
	default:
		records = 0
	}
	b[2] |= 0x80 // this is an answer
	copy(b[4:], []byte{0, 1, 0, records, 0, 0, 0, 0})
	return b
}

// A network is the system's, with another name server.
type network struct{ *net.Resolver }

func (network) Listen(kind, addr string) (net.Listener, error) { return net.Listen(kind, addr) }
func (network) ListenPacket(kind, addr string) (net.PacketConn, error) {
	return net.ListenPacket(kind, addr)
}
func (network) Dial(ctx context.Context, kind, addr string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, kind, addr)
}

func start(t *testing.T, c nekton.Config) *nekton.Node {
	t.Helper()
	c.Listen = "127.0.0.1:0"
	node, err := nekton.Start(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Kill)
	return node
}

func TestNodesMeetByRecordsAndByACommand(t *testing.T) {
	first := start(t, nekton.Config{})
	self, _ := first.Member(first.Name())
	resolver := serve(t, self.Addr.Port())
	for name, discover := range map[string]func(context.Context) ([]string, error){
		"records": func(ctx context.Context) ([]string, error) {
			return records(ctx, resolver, "_nekton._tcp.example.test.")
		},
		"command": func(ctx context.Context) ([]string, error) { return output(ctx, []string{"echo", self.Addr.String()}) },
	} {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		if err := start(t, nekton.Config{Discover: discover, Network: network{resolver}}).WaitJoined(ctx); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The script's child runs until its output is closed, or for 30 s.
func TestAHungScriptEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	began := time.Now()
	_, err := output(ctx, []string{"sh", "-c", "for i in $(seq 30); do echo || exit; sleep 1; done & wait"})
	if took := time.Since(began); err == nil || took > 20*time.Second {
		t.Errorf("output returns %v after %v", err, took)
	}
}
