package nekton

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// checkKey is the reserved key under which a node publishes the result of its Config.Check. Member.Values omits it.
const checkKey types.StoreKey = "\x00check"

// notChecked is the problem of a node whose first Check has not returned.
const notChecked = "its first Check has not passed yet"

const (
	checkEvery = 5 * time.Second // the pause between two calls
	checkTime  = 5 * time.Second // the timeout of one call
	maxProblem = 200             // bytes of an error text that are published
)

// Problem returns why the member's [Config.Check] is failing. It is empty if the latest Check passed, or the member has no Check.
// A member with a Check has a problem from its start until its first Check has passed.
func (m Member) Problem() (text string) {
	if b, ok := m.values.Get(checkKey); ok {
		text, _ = codec.Decode[string](b)
	}
	return text
}

// initialValues returns the encoded metadata that the node joins with, or all problems of Values. It includes the pending Check, so that
// no member sees the node as healthy too early.
func (c *Config) initialValues() (store.Map, error) {
	limits := storeLimits()
	limits.Self = "new"
	values, err := store.New(limits)
	if err != nil {
		return store.Map{}, err
	}
	var errs []error
	set := func(key string, value any) error {
		b, err := encodeValue(value)
		if err != nil {
			return err
		}
		return explain(values.Set(time.Now(), types.StoreKey(key), b))
	}
	if c.Check != nil {
		errs = append(errs, set(string(checkKey), notChecked))
	}
	for _, key := range slices.Sorted(maps.Keys(c.Values)) {
		if err := cmp.Or(validateKey(key), set(key, c.Values[key])); err != nil {
			errs = append(errs, fmt.Errorf("value %.256q: %w", key, err))
		}
	}
	return values.Map(limits.Self), errors.Join(errs...)
}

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
			case err = <-result: // it honored the timeout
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
