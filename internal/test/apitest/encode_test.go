//go:build go1.25

package apitest

import (
	"errors"
	"testing"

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
