package interop

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"

	"github.com/nekton-go/nekton/nektontest"
)

// This test is here because the library must not require x/net.
func TestConnectionsOfNektontestKeepTheContractOfNetConn(t *testing.T) {
	nettest.TestConn(t, func() (dialed, accepted net.Conn, stop func(), err error) {
		var network nektontest.Network
		listener, err := network.Host("a").Listen("tcp", ":80")
		if err != nil {
			return nil, nil, nil, err
		}
		dialed, err = network.Host("b").Dial(t.Context(), "tcp", listener.Addr().String())
		if err != nil {
			return nil, nil, nil, err
		}
		accepted, err = listener.Accept()
		stop = func() {
			_ = dialed.Close()
			_ = accepted.Close()
			_ = listener.Close()
		}
		return dialed, accepted, stop, err
	})
}
