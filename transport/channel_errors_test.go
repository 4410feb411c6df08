package transport

import (
	"encoding/json"
	"errors"
	"log"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

func TestAChannelLogsWhyItDoesNotRun(t *testing.T) {
	logged := captureLog(t)
	taken := listen(t, "127.0.0.1:0").LocalAddr().String()
	server := NewRunnableMessageChannel(taken, answer)
	server.RunOnRcvData(0)
	testkit.Expect(t, "lines about a port in use", logged.Count("cannot listen"), 1)
	server.Close()
	server.RunOnRcvData(0)
	server.Close()
	testkit.Expect(t, "lines after a call on the closed channel", logged.Count("cannot listen"), 1)

	dial(t, taken).RunOnRcvData(0)
	testkit.Expect(t, "lines about a dialing channel", logged.Count("has no effect"), 1)
}

func TestAcceptErrorsAreLoggedOnceAMinute(t *testing.T) {
	logged := captureLog(t)
	synctest.Test(t, func(t *testing.T) {
		server := NewRunnableMessageChannel("", answer).(*listening)
		time.AfterFunc(150*time.Second, server.Close)
		server.serve(&failingListener{acceptErr: syscall.EMFILE}, 0)
	})
	testkit.Expect(t, "lines in 150 s", logged.Count("cannot accept"), 3)
}

func TestOnlyATimeoutLeavesAConnectionUsable(t *testing.T) {
	handler := func(_ string, c types.MessageChannel) {
		var number int
		expectError(t, "a receive from a silent peer", c.RcvData(&number), os.ErrDeadlineExceeded)
		expectError(t, "the next receive", c.RcvData(&number), nil)
		testkit.Expect(t, "the message", number, 7)
		expectError(t, "a receive of an oversized message", c.RcvData(&number), ErrMessageTooLarge)
		expectError(t, "the receive after it", c.RcvData(&number), net.ErrClosed)
	}
	serveVirtually(t, 2*time.Second, handler, func(t *testing.T, call func() net.Conn) {
		conn := call()
		time.Sleep(3 * time.Second)
		_, err := conn.Write([]byte("\x00\x00\x00\x017" + "\xff\xff\xff\xff"))
		expectError(t, "Write", err, nil)
		synctest.Wait()
	})
}

func TestAValueThatIsNotJSONIsNotSent(t *testing.T) {
	err := dial(t, listen(t, "127.0.0.1:0").LocalAddr().String()).SendData(func() {})
	testkit.Expect(t, "the error is that of package json", errors.As(err, new(*json.UnsupportedTypeError)), true)
}

// captureLog collects the default logger's output until the test ends.
func captureLog(t *testing.T) *testkit.Log {
	logged := new(testkit.Log)
	usual := log.Writer()
	t.Cleanup(func() { log.SetOutput(usual) })
	log.SetOutput(logged)
	return logged
}
