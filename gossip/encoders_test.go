package gossip_test

import (
	"encoding/gob"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// A hooked is a number that encodes itself. Like a map, it has several encodings, so UpdateSelf decodes it to compare it. It calls
// codecHook after it has been read, and before it is written.
type hooked struct{ number atomic.Int64 }

// codecHook is global, because gob creates the values that it decodes.
var codecHook atomic.Pointer[func(isDecoder bool)]

func init() { gob.Register(new(hooked)) }

func newHooked(number int) *hooked {
	h := new(hooked)
	h.number.Store(int64(number))
	return h
}

func (h *hooked) GobEncode() ([]byte, error) {
	b := strconv.AppendInt([]byte("000")[:rand.N(3)], h.number.Load(), 10)
	(*codecHook.Load())(false)
	return b, nil
}

func (h *hooked) GobDecode(b []byte) error {
	(*codecHook.Load())(true)
	number, err := strconv.ParseInt(string(b), 10, 64)
	h.number.Store(number)
	return err
}

func onCodec(f func(isDecoder bool)) { codecHook.Store(&f) }

// expectNumber checks the value that node 1 shows of itself, and the one that node 2 shows of it.
func (w *world) expectNumber(key types.StoreKey, want int64) {
	w.Helper()
	for _, id := range []string{"1", "2"} {
		if got := w.value(id, "1", key).(*hooked).number.Load(); got != want {
			w.Errorf("node %s shows %d, want %d", id, got, want)
		}
	}
}

// An encoder or decoder may wait for a mutex of the application, under which another goroutine calls the node.
func TestEncodersAndDecodersRunWithoutALock(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		w.original("9", "1") // its push-pulls encode and decode all values
		w.list("1", "2", "9")
		g := w.nodes["1"]
		var encodings, decodings atomic.Int32
		onCodec(func(isDecoder bool) {
			if isDecoder {
				decodings.Add(1)
			} else {
				encodings.Add(1)
			}
			g.UpdateSelf("load", 1)
			g.GetStoreKeyValue("load")
		})
		for number := range 2 {
			g.UpdateSelf("own", newHooked(number))
			w.nodes["2"].UpdateSelf("peer", newHooked(number))
			time.Sleep(10 * time.Second)
			g.GetLocalState()
			g.Update(types.NodeInfoMap{"2": {Id: "2", LastUpdateTs: time.Now(), Value: types.StoreMap{"peer": newHooked(7)}}})
		}
		w.expectNumber("own", 1)
		if encodings.Load() == 0 || decodings.Load() == 0 {
			w.Errorf("%d encodings and %d decodings", encodings.Load(), decodings.Load())
		}
	})
}

func TestASlowEncodingDoesNotReplaceALaterOne(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		shared := newHooked(1)
		var isOvertaken atomic.Bool
		onCodec(func(bool) {
			if isOvertaken.CompareAndSwap(false, true) {
				shared.number.Store(2)
				w.nodes["1"].UpdateSelf("key", shared)
			}
		})
		w.nodes["1"].UpdateSelf("key", shared)
		time.Sleep(time.Second)
		w.expectNumber("key", 2)
	})
}

func TestConcurrentUpdatesLeaveANodeAndItsPeerWithOneValue(t *testing.T) {
	play(t, func(w *world) {
		w.start("1", "2")
		onCodec(func(bool) { time.Sleep(time.Duration(rand.N(3)) * time.Millisecond) })
		for range 100 {
			var calls sync.WaitGroup
			for range 4 {
				calls.Go(func() { w.nodes["1"].UpdateSelf("key", newHooked(rand.N(2))) })
			}
			calls.Wait()
			time.Sleep(time.Second)
			w.expectNumber("key", w.value("1", "1", "key").(*hooked).number.Load())
		}
	})
}

// A lateValue cannot be encoded until its flag is set, like a value whose type is not registered yet. gob's registry cannot be reset.
type lateValue struct{ isRegistered *bool }

func (v lateValue) GobEncode() ([]byte, error) {
	if !*v.isRegistered {
		return nil, errors.New("type not registered")
	}
	return nil, nil
}

func (*lateValue) GobDecode([]byte) error { return nil }

func TestStartPublishesWhatGobCouldNotEncodeBefore(t *testing.T) {
	gob.Register(lateValue{})
	play(t, func(w *world) {
		var log testkit.Log
		g, isRegistered := w.make("1").(*gossip.Node), false
		gossip.LogTo(slog.New(slog.NewTextHandler(&log, nil)), g)
		g.UpdateSelf("late", lateValue{&isRegistered})
		g.UpdateSelf("replaced", lateValue{&isRegistered})
		g.UpdateSelf("corrected", lateValue{new(bool)})
		g.UpdateSelf("corrected", 8)
		g.UpdateSelf("replaced", 7)
		g.UpdateSelf("never", lateValue{new(bool)})
		isRegistered = true
		w.start("1", "2")
		time.Sleep(time.Second)
		for key, want := range map[types.StoreKey]any{"late": lateValue{}, "replaced": 7, "never": nil} {
			if got := w.value("2", "1", key); got != want {
				t.Errorf("the peer reads %s as %v, want %v", key, got, want)
			}
		}
		if log.Count("WARN") != 1 || log.Count("key=never") != 1 {
			t.Errorf("want one warning:\n%s", &log)
		}
	})
}
