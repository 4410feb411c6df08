package gossip_test

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

func TestStopDeliversTheLastValuesOrFails(t *testing.T) {
	for timeout, arrives := range map[time.Duration]bool{500 * time.Millisecond: false, 5 * time.Second: true} {
		play(t, func(w *world) {
			w.start("1", "2")
			w.network.Break(network.Fault{Rate: 500_000})
			time.Sleep(time.Minute)
			state := make([]byte, 500_000)
			rand.Read(state)
			w.nodes["2"].UpdateSelf("state", state)
			err := w.nodes["2"].Stop(timeout)
			time.Sleep(10 * time.Second)
			if hasArrived := w.value("1", "2", "state") != nil; hasArrived != arrives || (err == nil) != arrives {
				t.Errorf("Stop(%v) returns %v, and the value has arrived: %v", timeout, err, hasArrived)
			}
		})
	}
}
