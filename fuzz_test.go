package nekton

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport"
)

// A phoneBook knows every name that a host can have, and asks nobody.
type phoneBook struct{}

var hostName = regexp.MustCompile(`^[\w.-]+$`)

func (phoneBook) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if !hostName.MatchString(host) {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{netip.MustParseAddr("127.0.0.1")}, nil
}

// FuzzAddresses: Start refuses no address to join that would work, and takes none that has no port.
func FuzzAddresses(f *testing.F) {
	for _, addr := range []string{"a", "a:1", "127.0.0.1:7946", "[::1]:7946", "::1", "fe80::1%eth0", "a:99999", "127.0.0.1/8", "a b",
		"http://a:1", ":1", "fe80::1%Ethernet 2", "[fe80::1%Ethernet 2.100]:1", "::% ", "::%,"} {
		f.Add(addr)
	}
	f.Fuzz(func(t *testing.T, addr string) {
		places, err := transport.Resolve(context.Background(), phoneBook{}, carrier.WithPort(addr, carrier.DefaultPort))
		config := Config{Join: []string{addr}}
		refused := config.check()
		if err == nil && addr != "" && refused != nil {
			t.Errorf("%q leads to %v, and Start refuses it: %v", addr, places, refused)
		}
		var wrong *transport.AddrError
		if refused == nil && addr != "" && errors.As(err, &wrong) && strings.Contains(wrong.Problem, "port") {
			t.Errorf("Start takes %q: %v", addr, err)
		}
	})
}

// Any bytes that a member publishes can be read into typed values without a panic, and take limited room in an answer.
func FuzzTypedAndReportedValues(f *testing.F) {
	type shard struct {
		ID    uint8
		Owner *string `msgpack:"o"`
	}
	type state struct {
		shard
		Pair     [2]shard
		Children []*state
		ByZone   map[int16][]shard
		At       time.Time
		Extra    any
	}
	for _, value := range []any{"text", state{Children: []*state{{}}, ByZone: map[int16][]shard{-1: {{ID: 255}}}, Extra: []any{1.5}}} {
		b, _ := codec.Encode(value)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m := Member{Name: "a", values: published(map[string][]byte{"key": b, string(checkKey): b})}
		_, _ = Get[state](m, "key")
		_, _ = Get[map[string][]*shard](m, "key")
		if text, ok := stringPrefix(b); len(text) > inspect.MaxShown || ok && len(b) < inspect.MaxShown/2 && text != m.Problem() {
			t.Errorf("the answer has %q, and Problem returns %q", text, m.Problem())
		}
		a := report.Answer{Members: make([]report.Member, 1)}
		inspect.AddValues(&a, func(string) iter.Seq2[string, inspect.Value] {
			return func(yield func(string, inspect.Value) bool) { yield("key", lazyValue(b)) }
		})
		const longestEscape = len(`\ufffd`)
		if text, err := json.Marshal(a.Members[0].Values["key"]); err != nil || len(text) > longestEscape*inspect.MaxShown+100 {
			t.Errorf("%d bytes in the answer, %v", len(text), err)
		}
	})
}
