package apitest

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/transport"
)

// A recordedStream keeps what is written to it.
type recordedStream struct {
	net.Conn
	written *bytes.Buffer
}

func (c recordedStream) Write(b []byte) (int, error) {
	c.written.Write(b)
	return c.Conn.Write(b)
}

func (c *cluster) dialSeed(from string) net.Conn {
	conn, err := c.Host(from).Dial(c.Context(), "tcp", "n0:7946")
	if err != nil {
		c.Fatal(err)
	}
	return conn
}

// requestForget asks n0 as the command does, and returns the bytes that it has sent.
func (c *cluster) requestForget(from, name string) (sent []byte, err error) {
	conn := recordedStream{c.dialSeed(from), new(bytes.Buffer)}
	defer conn.Close()
	framing := seal.V2(nil).Stream(new(seal.Buffers), conn, transport.Limits{}, true)
	reasons, err := engine.RequestForget(framing, wirev2.New(""), []string{name})
	if err == nil && reasons[0] != "" {
		c.Fatal(reasons[0])
	}
	return conn.written.Bytes(), err
}

// Without keys there is no replay window, so only the challenge stops the recording.
func TestOnlyAFreshRequestFromAMembersHostForgets(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		rest := c.nodes[:2]
		crash := func(n *nekton.Node) {
			time.Sleep(3 * time.Second)
			n.Kill()
			c.await(20*time.Second, "it has failed", allShowDown(rest, 1))
		}
		crash(c.nodes[2])
		if _, err := c.requestForget("laptop", "n2"); !strings.Contains(fmt.Sprint(err), "a member's host") || !allShowDown(rest, 1)() {
			c.Errorf("another host gets %v", err)
		}
		recording, err := c.requestForget("n1", "n2")
		if err != nil {
			c.Fatal(err)
		}
		c.await(time.Second, "it is forgotten", allShowDown(rest, 0))

		crash(c.start(func(config *nekton.Config) { config.Name = "n2" }))
		conn := c.dialSeed("n1")
		defer conn.Close()
		if _, err := conn.Write(recording); err != nil {
			c.Fatal(err)
		}
		if response, _ := io.ReadAll(conn); !bytes.Contains(response, []byte("replayed")) || !allShowDown(rest, 1)() {
			c.Errorf("the recording gets %q", response)
		}
	})
}

// A sidecar delivers the connections of all hosts from a loopback address.
func TestAClientBehindASidecarCannotForgetWithoutAKey(t *testing.T) {
	behindSidecar := func(config *nekton.Config) {
		config.Network = sidecar{Network: config.Network}
		config.Join = nil
	}
	virtual(t, 1, behindSidecar, func(c *cluster) {
		if _, err := c.requestForget("laptop", "n1"); !strings.Contains(fmt.Sprint(err), "a member's host") {
			c.Errorf("the client gets %v", err)
		}
	})
}
