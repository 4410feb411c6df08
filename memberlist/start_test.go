package memberlist

import (
	"testing"
	"testing/synctest"
)

// A connection that already waits when Create is called is served, and its message reaches the delegate.
func TestAMessageThatArrivesDuringCreateIsDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w wire
		sender, receiver, transport := w.start(t, "a", nil), newProgram("b"), w.NewTransport("b")
		sent := make(chan error)
		go func() {
			sent <- sender.SendReliable(&Node{Name: "b", Addr: transport.addr.IP, Port: uint16(transport.addr.Port)}, []byte("early"))
		}()
		synctest.Wait()
		w.start(t, "b", func(c *Config) { c.Transport = transport; receiver.attach(c) })
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		eventually(t, "the delegate has the message", func() bool { return receiver.has("message early") })
	})
}
