package seal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"testing"

	"github.com/nekton-go/nekton/transport"
)

// readerOf returns the layer of a client that has the read-only key for keyOf(fill, 16).
func readerOf(t testing.TB, fill byte) *v2 {
	t.Helper()
	keys := new(Keyring)
	if err := keys.Replace(Required, ReaderKey(keyOf(fill, 16))); err != nil {
		t.Fatal(err)
	}
	return V2(keys).(*v2)
}

// firstFrame returns the bytes with which a layer begins a connection.
func firstFrame(t testing.TB, l Layer, message []byte) []byte {
	t.Helper()
	conn := playing(nil)
	if err := l.Stream(new(Buffers), conn, transport.Limits{}, true).Write(message); err != nil {
		t.Fatal(err)
	}
	return conn.out.Bytes()
}

func accept(l Layer, frame []byte) (Framing, []byte, error) {
	s := l.Stream(new(Buffers), playing(frame), transport.Limits{}, false)
	message, err := s.Next()
	return s, message, err
}

func isRejected(err error, why Drop) bool {
	var rejected *RejectedError
	return errors.As(err, &rejected) && rejected.Reason == why
}

func TestAReaderCannotFillTheReplayWindowOfAMember(t *testing.T) {
	node, peer, reader := V2(ringOf(t, Required, 1)), V2(ringOf(t, Required, 1)), readerOf(t, 1)
	prefix := firstFrame(t, peer, []byte("ping"))[frameHeader:][:nonceLen-4]
	var query []byte
	for i := range uint32(maxLateStreams) {
		reader.nonce = func(b []byte) { binary.BigEndian.PutUint32(b[copy(b, prefix):], math.MaxUint32-maxLateStreams+i) }
		query = firstFrame(t, reader, []byte("query"))
		if _, _, err := accept(node, query); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := accept(node, firstFrame(t, peer, []byte("ping"))); err != nil {
		t.Errorf("the member is rejected: %v", err)
	}
	if _, _, err := accept(node, query); !isRejected(err, DropReplayed) {
		t.Errorf("a replayed query: %v", err)
	}
}

func TestQueriesDoNotShareTheNoncesOfTheProtocol(t *testing.T) {
	keys := ringOf(t, Required, 1)
	nonce := func(l Layer) []byte { return firstFrame(t, l, []byte("query"))[frameHeader:][:nonceLen] }
	node := V2(keys)
	if a, b := nonce(node), nonce(ForQueries(node)); bytes.Equal(a[:nonceLen-4], b[:nonceLen-4]) {
		t.Errorf("%x and %x have the same prefix", a, b)
	}
	if a, b := nonce(ForOneQuery(keys)), nonce(ForOneQuery(keys)); bytes.Equal(a[nonceLen-4:], b[nonceLen-4:]) {
		t.Errorf("%x and %x end in a counter", a, b)
	}
}

// A slowReader calls between after the first byte has been read.
type slowReader struct {
	*bytes.Reader
	between func()
}

func (r *slowReader) Read(b []byte) (int, error) {
	if int64(r.Len()) == r.Size() {
		return r.Reader.Read(b[:1])
	}
	r.between()
	return r.Reader.Read(b)
}

func TestARemovedKeyStopsWorkingOnOpenConnections(t *testing.T) {
	old := Config{Keyring: ringOf(t, Required, 1)}
	for _, c := range []struct {
		name    string
		client  Layer
		version func(Config) (Layer, error)
	}{{"read-only key", readerOf(t, 1), v2Of}, {"cluster key", layerOf(t, v2Of, old), v2Of}, {"memberlist", layerOf(t, V1, old), V1}} {
		keys := ringOf(t, Required, 1)
		in := &slowReader{bytes.NewReader(firstFrame(t, c.client, pushPullV1(20))), func() { _ = keys.Replace(Required, keyOf(2, 16)) }}
		s := layerOf(t, c.version, Config{Keyring: keys}).Stream(new(Buffers), &recording{in: in}, transport.Limits{}, false)
		if _, err := s.Next(); !isRejected(err, DropKey) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// The keys change between a request and its response. That request is answered, and the next one on the connection is not.
func TestAnAcceptedRequestIsAnswered(t *testing.T) {
	for _, after := range [][][]byte{{keyOf(2, 16)}, nil} {
		for _, side := range []string{"dialler", "acceptor"} {
			keys := map[string]*Keyring{"dialler": ringOf(t, Required, 1), "acceptor": ringOf(t, Required, 1)}
			there, here := connected(t)
			dialler := V2(keys["dialler"]).Stream(new(Buffers), there, transport.Limits{}, true)
			acceptor := V2(keys["acceptor"]).Stream(new(Buffers), here, transport.Limits{}, false)
			pass := func(from, to Framing) error {
				if err := from.Write([]byte("hello")); err != nil {
					return err
				}
				_, err := to.Next()
				return err
			}
			request := pass(dialler, acceptor)
			_ = keys[side].Replace(Required, after...)
			if response, next := pass(acceptor, dialler), pass(dialler, acceptor); request != nil || response != nil || next == nil {
				t.Errorf("the %s has %d other keys: request %v, response %v, next request %v", side, len(after), request, response, next)
			}
		}
	}
}

// Whatever a reader sends and however its bytes are changed, it never gets the rights of a member.
func FuzzReadOnlyKey(f *testing.F) {
	f.Add([]byte("query"), []byte{}, []byte{})
	f.Add(make([]byte, maxQuestion), []byte{0, 0, 0, 0, 1}, []byte{v2Frame, 0, 0, 0, 1, 7})
	keys, reader := ringOf(f, Required, 2, 1), readerOf(f, 1)
	f.Fuzz(func(t *testing.T, message, mask, more []byte) {
		frame := firstFrame(t, reader, message)
		intact := len(frame)-frameHeader <= maxQuestion
		for i := range min(len(mask), len(frame)) {
			frame[i] ^= mask[i]
			intact = intact && mask[i] == 0
		}
		s, got, err := accept(V2(keys), append(frame, more...))
		if (err == nil) != intact || intact && (!bytes.Equal(got, message) || RightsOf(s) != Reads) {
			t.Fatalf("intact: %v; got %q with rights %d, %v", intact, got, RightsOf(s), err)
		}
		if _, err := s.Next(); intact && (err == nil || len(more) == 0 && err != io.EOF) || RightsOf(s) == Member {
			t.Fatalf("after the query: rights %d, %v", RightsOf(s), err)
		}
	})
}
