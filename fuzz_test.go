package nekton

import (
	"context"
	"errors"
	"net/netip"
	"regexp"
	"strings"
	"testing"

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
		places, err := transport.Resolve(context.Background(), phoneBook{}, withPort(addr, defaultPort))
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
