//go:build go1.25

package apitest

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestSetAndStartRejectWhatCannotBeEncoded(t *testing.T) {
	cycle := map[string]any{}
	cycle["self"] = cycle
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		for _, bad := range []struct {
			value    any
			tooLarge bool
		}{{cycle, false}, {make([]byte, 40*nekton.MaxValue), true}} {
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

func TestSetAndStartWarnOnceOfEachDroppedField(t *testing.T) {
	type endpoint struct {
		Role    string
		Gateway netip.Addr `msgpack:",omitempty"`
		Backup  netip.Addr `msgpack:",omitempty"`
	}
	var log testkit.Log
	addr := netip.MustParseAddr("10.0.0.7")
	virtual(t, 1, func(config *nekton.Config) {
		config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		config.Values = map[string]any{"first": endpoint{Gateway: addr}}
	}, func(c *cluster) {
		for i := range 3 {
			if err := c.nodes[0].Set(fmt.Sprint("key", i), endpoint{"api", addr, addr}); err != nil {
				c.Error(err)
			}
			time.Sleep(time.Minute)
		}
		if e, err := nekton.Get[endpoint](c.nodes[0].Members()[0], "key0"); e.Role != "api" {
			c.Errorf("the other fields read as %v, %v", e, err)
		}
		fromStart := log.Count(fmt.Sprintf("key=first field=%T.Gateway", endpoint{}))
		fromSet := log.Count(fmt.Sprintf("key=key0 field=%T.Backup", endpoint{}))
		if fromStart != 1 || fromSet != 1 || log.Count("field is not sent") != 2 {
			c.Error(log.String())
		}
	})
}
