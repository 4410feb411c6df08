package released

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

// A member is upgraded and rolled back at its address while both releases send to it.
func TestRequestsAreHandledOnceAcrossUpgradeAndRollback(t *testing.T) {
	for _, keys := range [][][]byte{nil, {firstKey}} {
		play(t, func(c *cluster) {
			c.faulty = true
			askers := []node{c.start(current, "new", keys...), c.start(old, "old", keys...)}
			for _, r := range []release{current, old, current} {
				var mu sync.Mutex
				var sent, handled []string
				target := c.start(r, "target", keys...)
				c.nodes["target"].handle("echo", func(_ string, body []byte) ([]byte, error) {
					mu.Lock()
					defer mu.Unlock()
					handled = append(handled, string(body))
					return body, nil
				})
				time.Sleep(5 * time.Second)
				for i := range 10 {
					text := fmt.Sprint(r, i)
					sent = append(sent, text)
					if response, err := askers[i%2].Ask(c.Context(), "target", "echo", []byte(text)); string(response) != text {
						c.Errorf("request %q gets %q: %v", text, response, err)
					}
				}
				c.crash(target)
				if !slices.Equal(handled, sent) {
					c.Errorf("%s release has handled %q", r, handled)
				}
			}
		})
	}
}
