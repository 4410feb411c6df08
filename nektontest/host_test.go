package nektontest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

func TestHTTPKeepsItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		listener, err := network.Host("a").Listen("tcp", ":80")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			time.Sleep(time.Millisecond)
			if err := r.Context().Err(); err != nil {
				t.Error(err)
			}
		})}
		go server.Serve(listener)
		defer server.Close()
		client := &http.Client{Transport: &http.Transport{DialContext: network.Host("b").Dial}}
		for range 3 {
			response, err := client.Get("http://a/")
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
		}
	})
}

func TestErrorsHaveTheTypeOfPackageNet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		a, b := network.Host("a"), network.Host("b")
		expect := func(err error, op string, cause error) {
			t.Helper()
			got, ok := err.(*net.OpError)
			if !ok || got.Op != op || !errors.Is(err, cause) || got.Timeout() != os.IsTimeout(cause) {
				t.Errorf("got %#v, want %s: %v", err, op, cause)
			}
		}
		_, err := b.Dial(t.Context(), "tcp", "a:80")
		expect(err, "dial", syscall.ECONNREFUSED)

		listener, _ := a.Listen("tcp", ":80")
		_, err = a.Listen("tcp", ":80")
		expect(err, "listen", syscall.EADDRINUSE)

		conn, _ := b.Dial(t.Context(), "tcp", "a:80")
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		_, err = conn.Read(make([]byte, 1))
		expect(err, "read", os.ErrDeadlineExceeded)
		_ = conn.Close()
		_, err = conn.Write([]byte{0})
		expect(err, "write", net.ErrClosed)

		_ = listener.Close()
		_, err = listener.Accept()
		expect(err, "accept", net.ErrClosed)

		network.Cut(nektontest.Link{To: "a"})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = b.Dial(ctx, "tcp", "a:80")
		expect(err, "dial", context.DeadlineExceeded)
	})
}

func TestAHostWithoutAProcessTakesLittleMemory(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	const hosts = 200
	var network nektontest.Network
	before := heap()
	for i := range hosts {
		listener, _ := network.Host(fmt.Sprint("worker-", i)).Listen("tcp", ":80")
		_ = listener.Close()
	}
	if each := (heap() - before) / hosts; each > 8<<10 {
		t.Errorf("a host keeps %d bytes", each)
	}
	runtime.KeepAlive(&network)
}
