//go:build go1.25

package nekton_test

import (
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// A filter lets no packets in at the host of a node.
type filter struct{ nekton.Network }

type filtered struct{ net.PacketConn }

func (f filter) ListenPacket(network, address string) (net.PacketConn, error) {
	conn, err := f.Network.ListenPacket(network, address)
	return filtered{conn}, err
}

func (f filtered) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if _, from, err := f.PacketConn.ReadFrom(b); err != nil {
			return 0, from, err
		}
	}
}

// Others keep a node that gets no packets, by streams. Its log does not say that they cannot reach it.
func TestPingsOnStreamsCount(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.start(func(config *nekton.Config) { config.Network = filter{config.Network} })
		time.Sleep(5 * time.Minute)
		if warnings := c.log.count("cannot reach this node"); warnings > 0 || !c.all(3) {
			c.Errorf("all list all: %v; the log says %d times that they do not", c.all(3), warnings)
		}
	})
}

// own opens an address of this test, at which nobody else is.
func own(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

// Addresses to join or to advertise that can never be right are errors at once.
func TestStartKnowsAddressesThatCannotBe(t *testing.T) {
	at := own(t)
	for _, addr := range []string{
		"127.0.0.1:99999999", "127.0.0.1:-1", "127.0.0.1:0", "127.0.0.1:", "127.0.0.1:http", ":7946", at + "\n", `"` + at + `"`, `"127.0.0.1"`,
		at + "/", "127.0.0.1/24", " " + at, at + " " + at, "http://" + at,
	} {
		for _, config := range []nekton.Config{{Join: []string{addr}}, {Advertise: addr}} {
			config.Name, config.Listen = "n", "127.0.0.1:0"
			if n, err := nekton.Start(config); err == nil {
				n.Kill()
				t.Errorf("Start takes %q to join, and %q to advertise", config.Join, config.Advertise)
			}
		}
	}
}

// Beside an address where somebody may be, they only are in the log: the first release started with them, and joined.
func TestABadAddressBesideAGoodOneIsLogged(t *testing.T) {
	var log journal
	n, err := nekton.Start(nekton.Config{
		Name: "n", Listen: "127.0.0.1:0", Join: []string{"127.0.0.1:99999", own(t)}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Kill()
	if log.count("addrs=[127.0.0.1:99999]") != 1 {
		t.Errorf("the log has %s", &log.text)
	}
}

// A host to advertise has the port on which the node listens.
func TestAdvertiseHasThePortOfListen(t *testing.T) {
	virtual(t, 1, func(c *nekton.Config) { c.Listen, c.Advertise = ":7000", "n0" }, func(c *cluster) {
		c.start(func(config *nekton.Config) { config.Join = []string{"n0:7000"} })
		c.until(10*time.Second, "both know each other", func() bool { return c.all(2) })
	})
}
