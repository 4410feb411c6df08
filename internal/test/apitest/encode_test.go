package apitest

import (
	"errors"
	"math"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

func TestSetAndStartRejectWhatCannotBeEncoded(t *testing.T) {
	cycle := map[string]any{}
	cycle["self"] = cycle
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		for _, bad := range []struct {
			value    any
			tooLarge bool
		}{
			{cycle, false}, {make([]byte, 40*nekton.MaxValue), true}, {new(atomic.Int64), false},
			{struct {
				Gateway netip.Addr `msgpack:",omitempty"`
			}{netip.MustParseAddr("10.0.0.7")}, false},
		} {
			_, startErr := nekton.Start(nekton.Config{Name: "other", Network: c.Host("other"), Values: map[string]any{"key": bad.value}})
			for _, err := range []error{startErr, n.Set("key", bad.value)} {
				if err == nil || errors.Is(err, nekton.ErrTooLarge) != bad.tooLarge {
					c.Errorf("a %T: %v", bad.value, err)
				}
			}
		}
		if self, _ := n.Member(n.Name()); len(self.Values()) > 0 {
			c.Errorf("the node has published %v", self.Values())
		}
	})
}

func TestGetReturnsNoWrappedNumber(t *testing.T) {
	const large = uint64(math.MaxUint64)
	values := map[string]any{"one": large, "list": []uint64{large}, "key": map[uint64]bool{large: true}, "negative": -1, "float": 1e30}
	virtual(t, 1, func(config *nekton.Config) { config.Values = values }, func(c *cluster) {
		m := c.nodes[0].Members()[0]
		expectError := func(value any, err error) {
			c.Helper()
			if err == nil {
				c.Errorf("got %v", value)
			}
		}
		expectError(nekton.Get[float64](m, "one"))
		expectError(nekton.Get[*float32](m, "one"))
		expectError(nekton.Get[time.Duration](m, "one"))
		expectError(nekton.Get[[]float64](m, "list"))
		expectError(nekton.Get[map[float64]bool](m, "key"))
		expectError(nekton.Get[uint64](m, "negative"))
		expectError(nekton.Get[int64](m, "float"))
		if got, err := nekton.Get[float64](m, "negative"); got != -1 || err != nil {
			c.Errorf("-1 reads as %v, %v", got, err)
		}
	})
}
