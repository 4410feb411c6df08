package nekton

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/store"
)

const (
	checkEvery = 5 * time.Second // the pause between two calls of Config.Check
	checkTime  = 5 * time.Second // the timeout of one call
	maxProblem = 200             // how many bytes of an error text are published
)

// check calls Config.Check periodically, and publishes its result, or that it hangs. Close does not wait for a call that hangs.
func (n *Node) check() {
	for {
		ctx, cancel := context.WithTimeout(n.ctx, checkTime)
		result := make(chan error, 1)
		go func() { result <- n.config.Check(ctx) }()
		var err error
		select {
		case err = <-result:
		case <-ctx.Done():
			select {
			case err = <-result: // Check has honored the timeout
			case <-n.ctx.Done():
			case <-time.After(checkTime / 10):
				n.publishProblem(fmt.Sprintf("its Check has not returned within %v, so the program may hang", checkTime))
				select {
				case err = <-result:
				case <-n.ctx.Done():
				}
			}
		}
		cancel()
		text := ""
		if err != nil {
			text = cmp.Or(logs.Cut(err.Error(), maxProblem), "its Check returns an error without a text")
		}
		if n.ctx.Err() == nil {
			n.publishProblem(text)
		}
		select {
		case <-time.After(checkEvery):
		case <-n.ctx.Done():
			return
		}
	}
}

func (n *Node) publishProblem(text string) {
	if self, _ := n.Member(n.name); self.Problem() == text {
		return
	}
	b, _ := codec.Encode(text) // a string can always be encoded
	_ = n.change("set", "check", func(values *store.Store) error {
		if text == "" {
			values.Delete(time.Now(), checkKey)
			return nil
		}
		return values.Set(time.Now(), checkKey, b)
	})
}
