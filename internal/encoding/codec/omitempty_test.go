package codec

import (
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/vmihailenco/msgpack/v5"
)

type optional[T any] struct {
	Field T `msgpack:"field,omitempty"`
}

// A token encodes itself, and has one field that msgpack sees.
type token struct {
	Kind   string `msgpack:",omitempty"`
	secret string
}

func (t token) MarshalText() ([]byte, error) { return []byte(t.Kind + t.secret), nil }

func TestEncodeRejectsAFieldThatOmitEmptyDrops(t *testing.T) {
	type inner struct {
		Field netip.Addr `msgpack:"field,omitempty"`
	}
	type embedding struct{ *inner }
	type all struct {
		_msgpack struct{}   `msgpack:",omitempty"` //lint:ignore U1000 msgpack reads the tag.
		Field    netip.Addr `msgpack:"field"`
	}
	type array struct {
		_msgpack struct{}   `msgpack:",as_array"` //lint:ignore U1000 msgpack reads the tag.
		Field    netip.Addr `msgpack:"field,omitempty"`
	}
	addr := netip.MustParseAddr("10.0.0.7")
	for name, c := range map[string]struct {
		value     any
		isDropped bool
	}{
		"an address":                       {optional[netip.Addr]{addr}, true},
		"an address with a port":           {optional[netip.AddrPort]{netip.AddrPortFrom(addr, 1)}, true},
		"a big number":                     {&optional[big.Int]{*big.NewInt(7)}, true},
		"an address in an interface":       {optional[any]{addr}, true},
		"addresses in a map of slices":     {map[string][]inner{"a": {{}, {addr}, {addr}}}, true},
		"an address in an optional struct": {optional[inner]{inner{addr}}, true},
		"an embedded address":              {embedding{&inner{addr}}, true},
		"the tag for all fields":           {all{Field: addr}, true},
		"empty exported fields":            {optional[token]{token{secret: "s"}}, true},

		"an address that is not set":    {optional[netip.Addr]{}, false},
		"a nil interface":               {optional[any]{}, false},
		"a nil embedded struct":         {embedding{}, false},
		"a pointer":                     {optional[*netip.Addr]{&addr}, false},
		"an address without the tag":    {struct{ Field netip.Addr }{addr}, false},
		"a struct in the form of array": {array{Field: addr}, false},
		"a time":                        {optional[time.Time]{time.Unix(1, 0)}, false},
		"a slice that encodes itself":   {optional[net.IP]{addr.AsSlice()}, false},
		"a URL":                         {&optional[url.URL]{url.URL{Path: "/"}}, false},
		"an exported field that is set": {optional[token]{token{Kind: "k"}}, false},
	} {
		if _, err := Encode(c.value); c.isDropped != (err != nil) || err != nil && !strings.Contains(err.Error(), ".Field for empty") {
			t.Errorf("%s: the error is %v", name, err)
		}
		b, _ := msgpack.Marshal(c.value)
		if sent, _ := DecodeAny(b); c.isDropped && strings.Contains(fmt.Sprint(sent), "field") {
			t.Errorf("%s: msgpack sends %v", name, sent)
		}
	}
}
