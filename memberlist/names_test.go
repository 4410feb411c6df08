package memberlist

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport"
)

// A server gives so many addresses after some time, or an error if there are none.
type server struct {
	count int
	after time.Duration
}

var errUnknown = errors.New("no such host")

func (s server) LookupNetIP(ctx context.Context, _, _ string) (addrs []netip.Addr, err error) {
	select {
	case <-time.After(s.after):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for i := range s.count {
		addrs = append(addrs, netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}))
	}
	if s.count == 0 {
		err = errUnknown
	}
	return addrs, err
}

func TestAllAddressesBehindANameAreFound(t *testing.T) {
	for what, c := range map[string]struct {
		byTCP, system server
		want          int
		after         time.Duration
	}{
		"by UDP there are less":           {server{8, 9}, server{3, 1}, 8, 9},
		"only the system knows it":        {server{0, 1}, server{1, 9}, 1, 9},
		"only the other server knows it":  {server{2, 20 * time.Second}, server{0, 1}, 2, 20 * time.Second},
		"nobody answers by TCP":           {server{1, time.Hour}, server{2, 1}, 2, time.Second + 1},
		"nobody answers by UDP":           {server{2, 1}, server{0, time.Hour}, 2, time.Second + 1},
		"the first name server is silent": {server{2, 20 * time.Second}, server{2, 20 * time.Second}, 2, 20 * time.Second},
		"nobody knows it":                 {server{0, 1}, server{0, 1}, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			found, err := transport.Resolve(t.Context(), nameServers{c.byTCP, c.system}, "nodes.example:1")
			if took := time.Since(began); len(found) != c.want || took != c.after || errors.Is(err, errUnknown) != (c.want == 0) {
				t.Errorf("%s: found %v after %v, %v", what, found, took, err)
			}
		})
	}
}

func TestALookUpWaitsOnceForASilentNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silent, working = "10.0.0.1:53", "10.0.0.2:53"
		dial := skipSilentServers(func(ctx context.Context, _, server string) (net.Conn, error) {
			if server == silent {
				<-ctx.Done()
			}
			return nil, ctx.Err()
		})
		began := time.Now()
		for range 8 {
			for _, server := range []string{silent, working} {
				if _, err := dial(t.Context(), "tcp", server); (err == nil) != (server == working) {
					t.Errorf("the dial of %s returns %v", server, err)
				}
			}
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the dials take %v", took)
		}
	})
}
