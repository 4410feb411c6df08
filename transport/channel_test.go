package transport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

type greeting struct {
	From string
	N    int
}

// answer counts up each greeting until the peer has gone.
func answer(_ string, c types.MessageChannel) {
	for {
		var g greeting
		if c.RcvData(&g) != nil {
			return
		}
		g.N++
		if c.SendData(g) != nil {
			return
		}
	}
}

func greet(c types.MessageChannel, n int) error {
	if err := c.SendData(greeting{"me", n}); err != nil {
		return err
	}
	var back greeting
	if err := c.RcvData(&back); err != nil {
		return err
	}
	if (back != greeting{"me", n + 1}) {
		return errors.New("another answer")
	}
	return nil
}

// serve runs a channel that listens on a free port until the test ends.
func serve(t *testing.T, ioDeadline time.Duration, handler types.OnMessageRcv) (addr string, stop func()) {
	free := listen(t, "127.0.0.1:0")
	addr = free.LocalAddr().String()
	free.Close()
	l := NewRunnableMessageChannel(addr, handler)
	ended := make(chan struct{})
	go func() { defer close(ended); l.RunOnRcvData(ioDeadline) }()
	stop = func() {
		l.Close()
		receives(t, "the end", ended)
	}
	t.Cleanup(stop)
	testkit.Eventually(t, "somebody listens at "+addr, func() bool {
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return addr, stop
}

func dial(t *testing.T, addr string) types.MessageChannel {
	c := NewMessageChannel(addr)
	t.Cleanup(c.Close)
	return c
}

func TestMessagesGoBothWaysAndSurviveARestart(t *testing.T) {
	addr, stop := serve(t, 0, answer)
	c := dial(t, addr)
	for n := range 3 {
		if err := greet(c, n); err != nil {
			t.Fatal(err)
		}
	}
	stop()
	if err := greet(c, 1); err == nil {
		t.Error("somebody answers who has stopped")
	}
	again := NewRunnableMessageChannel(addr, answer)
	ended := make(chan struct{})
	go func() { defer close(ended); again.RunOnRcvData(0) }()
	testkit.Eventually(t, "the channel works again", func() bool { return greet(c, 1) == nil })
	again.Close()
	receives(t, "the end", ended)
}

// Whoever listens ends connections that are silent for long. A program that seldom sends must not lose messages by that.
func TestNoMessageGoesToAPeerThatHasHungUp(t *testing.T) {
	got := make(chan string, 1)
	addr, _ := serve(t, 0, func(_ string, c types.MessageChannel) {
		var text string
		if c.RcvData(&text) == nil {
			got <- text
		}
	})
	c := dial(t, addr).(*channel)
	for range 3 {
		if err := c.SendData("hello"); err != nil {
			t.Fatal(err)
		}
		receives(t, "a message", got)
		testkit.Eventually(t, "the peer has hung up", c.conn.ended)
		<-time.After(checkEndAfter)
	}
}

func TestAMalformedMessageIsAnErrorAtTheReceiver(t *testing.T) {
	for _, tt := range []struct {
		about, sent string
		want        error
		goesOn      bool // the next message can be received
	}{
		{"nothing", "", io.EOF, false},
		{"half a length", "\x00", io.ErrUnexpectedEOF, false},
		{"half a message", "\x00\x00\x00\x04nu", io.ErrUnexpectedEOF, false},
		{"too much", "\x7f\xff\xff\xff", ErrMessageTooLarge, false},
		{"no JSON", "\x00\x00\x00\x01{\x00\x00\x00\x04\"ok\"", nil, true},
		{"another type", "\x00\x00\x00\x011\x00\x00\x00\x04\"ok\"", nil, true},
	} {
		t.Run(tt.about, func(t *testing.T) {
			heard := make(chan [2]error, 1)
			addr, stop := serve(t, patience, func(_ string, c types.MessageChannel) {
				var s string
				first := c.RcvData(&s)
				select {
				case heard <- [2]error{first, c.RcvData(&s)}:
				default:
				}
			})
			receives(t, "the end of the one who only knocked", heard)
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = conn.Write([]byte(tt.sent))
			_ = conn.Close()
			got := receives(t, tt.about, heard)
			if got[0] == nil || (tt.want != nil && !errors.Is(got[0], tt.want)) || (got[1] == nil) != tt.goesOn {
				t.Errorf("%v, and then %v", got[0], got[1])
			}
			stop()
		})
	}
}

// A memListener accepts connections of a Network.
type memListener struct{ Transport }

func (l memListener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.LocalAddr()) }

// serveVirtually is serve in virtual time. call opens a connection to the channel.
func serveVirtually(t *testing.T, ioDeadline time.Duration, handler types.OnMessageRcv, test func(t *testing.T, call func() net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork()
		here, there := listenIn(t, n, "10.0.0.1:7"), listenIn(t, n, "10.0.0.2:7")
		l := NewRunnableMessageChannel("", handler).(*listening)
		ended := make(chan struct{})
		defer func() { l.Close(); <-ended }()
		go func() { defer close(ended); l.serve(memListener{there}, ioDeadline) }()
		test(t, func() net.Conn {
			conn, err := here.Dial(t.Context(), there.LocalAddr())
			if err != nil {
				t.Fatal(err)
			}
			return conn
		})
	})
}

func TestAReadFromASilentPeerTimesOut(t *testing.T) {
	for ioDeadline, want := range map[time.Duration]time.Duration{0: 5 * time.Minute, time.Second: time.Second} {
		t.Run(fmt.Sprint("ioDeadline=", ioDeadline), func(t *testing.T) {
			var heard error
			listen := func(_ string, c types.MessageChannel) { heard = c.RcvData(new(string)) }
			serveVirtually(t, ioDeadline, listen, func(t *testing.T, call func() net.Conn) {
				began := time.Now()
				_, _ = io.Copy(io.Discard, call())
				if took := time.Since(began).Round(time.Second); took != want || !errors.Is(heard, os.ErrDeadlineExceeded) {
					t.Errorf("after %v instead of %v: %v", took, want, heard)
				}
			})
		})
	}
}

// A client gets its answer, which takes three seconds, although more silent peers than there are places have
// come before it, and as many come after it.
func TestSilentPeersDoNotBlockNewConnections(t *testing.T) {
	think := func(_ string, c types.MessageChannel) {
		var g greeting
		if c.RcvData(&g) == nil {
			time.Sleep(3 * time.Second)
			_ = c.SendData(greeting{g.From, g.N + 1})
		}
	}
	serveVirtually(t, 0, think, func(t *testing.T, call func() net.Conn) {
		for range maxPeers + 50 {
			call()
		}
		c := NewMessageChannel("").(*channel)
		defer c.Close()
		c.adopt(call())
		for range maxPeers + 50 {
			call()
		}
		if err := greet(c, 1); err != nil {
			t.Error(err)
		}
	})
}

func TestCloseUnblocksPendingCalls(t *testing.T) {
	waiting, ended := make(chan struct{}, 2), make(chan error, 2)
	addr, stop := serve(t, 0, func(_ string, c types.MessageChannel) {
		waiting <- struct{}{}
		ended <- c.RcvData(new(string))
	})
	receives(t, "the end of the one who only knocked", ended)
	<-waiting
	c := NewMessageChannel(addr)
	ours := make(chan error, 1)
	go func() { ours <- c.RcvData(new(string)) }()
	receives(t, "the handler", waiting)
	c.Close()
	if err := receives(t, "the end of RcvData", ours); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed, RcvData returns %v", err)
	}
	if err := c.SendData("x"); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closed, SendData returns %v", err)
	}
	receives(t, "the end of the handler", ended)
	go func() { _ = dial(t, addr).SendData("x") }()
	stop()
}

func TestNothingIsSentAfterClose(t *testing.T) {
	addr, _ := serve(t, 0, answer)
	c := dial(t, addr)
	if err := greet(c, 1); err != nil {
		t.Fatal(err)
	}
	c.Close()
	if err := c.SendData("x"); !errors.Is(err, net.ErrClosed) {
		t.Errorf("SendData returns %v", err)
	}
}

func TestAMessageThatIsTooLargeIsNotSentAndTheChannelGoesOn(t *testing.T) {
	testkit.SkipIfShort(t)
	addr, _ := serve(t, 0, answer)
	c := dial(t, addr)
	if err := c.SendData(string(make([]byte, maxText))); !errors.Is(err, ErrMessageTooLarge) {
		t.Errorf("got %v", err)
	}
	if err := greet(c, 1); err != nil {
		t.Error(err)
	}
}

// A channel keeps nothing of the connections that it has had.
func TestAChannelForgetsOldConnections(t *testing.T) {
	c := NewMessageChannel("").(*channel)
	defer c.Close()
	var forgotten atomic.Int32
	for range 10 {
		ours, theirs := net.Pipe()
		held := &streamConn{Conn: ours}
		runtime.SetFinalizer(held, func(*streamConn) { forgotten.Add(1) })
		c.adopt(held)
		_ = theirs.Close()
		if err := c.SendData("x"); err == nil {
			t.Fatal("it was sent to nobody")
		}
	}
	testkit.Eventually(t, "the connections are forgotten", func() bool { runtime.GC(); return forgotten.Load() == 10 })
}

// When RunOnRcvData has returned, its port is free for the next one.
func TestAChannelThatHasEndedHasClosedItsListener(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	slow := &slowListener{Listener: listener}
	l := NewRunnableMessageChannel(listener.Addr().String(), answer).(*listening)
	l.Close()
	if l.serve(slow, 0); !slow.closed.Load() {
		t.Error("the listener is still being closed")
	}
}

// A slowListener ends Accept at once, and then takes a moment to close.
type slowListener struct {
	net.Listener
	closed atomic.Bool
}

func (l *slowListener) Close() error {
	defer l.closed.Store(true)
	err := l.Listener.Close()
	<-time.After(10 * time.Millisecond)
	return err
}

func TestCloseFreesThePortAlsoInAHandler(t *testing.T) {
	free := listen(t, "127.0.0.1:0")
	addr := free.LocalAddr().String()
	free.Close()
	result := make(chan error, 1)
	var server types.MessageChannel
	server = NewRunnableMessageChannel(addr, func(string, types.MessageChannel) {
		server.Close()
		again, err := net.Listen("tcp", addr)
		if err == nil {
			again.Close()
		}
		result <- err
	})
	go server.RunOnRcvData(0)
	c := dial(t, addr)
	testkit.Eventually(t, "the server listens", func() bool { return !IsRefused(c.SendData(0)) })
	if err := receives(t, "the handler", result); err != nil {
		t.Error(err)
	}
}

func TestUnreadMessagesAreLoggedOnce(t *testing.T) {
	logged := captureLog(t)
	readOne := func(_ string, c types.MessageChannel) { _ = c.RcvData(new(int)) }
	serveVirtually(t, 0, readOne, func(t *testing.T, call func() net.Conn) {
		for _, step := range []struct{ messages, warnings int }{{1, 0}, {2, 1}, {2, 1}} {
			_, _ = call().Write(bytes.Repeat([]byte("\x00\x00\x00\x017"), step.messages))
			time.Sleep(time.Second)
			if logged.Count("messages unread") != step.warnings {
				t.Errorf("%+v: logged %q", step, logged.String())
			}
		}
	})
}

func TestAMessageThatArrivesWhileTheHandlerWorksCountsAsUnread(t *testing.T) {
	logged := captureLog(t)
	workOnOne := func(_ string, c types.MessageChannel) {
		_ = c.RcvData(new(int))
		time.Sleep(1500 * time.Millisecond)
	}
	serveVirtually(t, 0, workOnOne, func(t *testing.T, call func() net.Conn) {
		conn := call()
		for range 2 {
			_, _ = conn.Write([]byte("\x00\x00\x00\x017"))
			time.Sleep(time.Second)
		}
		if logged.Count("messages unread") != 1 {
			t.Errorf("logged %q", logged.String())
		}
	})
}
