package apitest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
)

func TestMetadataReachesAllMembers(t *testing.T) {
	type load struct{ CPU, Memory float64 }
	with := func(c *nekton.Config) { c.Values = map[string]any{"name": c.Name} }
	virtual(t, 5, with, func(c *cluster) {
		first := c.nodes[0]
		large := strings.Repeat("x", nekton.MaxValue)
		for key, value := range map[string]any{"load": load{0.5, 3}, "large": large, "raw": []byte{1, 0, 2}} {
			if err := first.Set(key, value); err != nil {
				c.Fatal(err)
			}
		}
		late := c.start(with)
		c.until(3*time.Second, "all can read them", func() bool {
			for _, n := range c.nodes {
				if read[load](n, first, "load") != (load{0.5, 3}) || read[string](n, first, "large") != large ||
					len(read[[]byte](n, first, "raw")) != 3 {
					return false
				}
			}
			return read[string](late, c.nodes[4], "name") == "n4" && read[string](first, late, "name") == "n5"
		})

		if err := first.Set("large", large+"x"); !errors.Is(err, nekton.ErrTooLarge) ||
			!strings.HasSuffix(err.Error(), ": value too large: 1048577 bytes, the limit is 1048576") {
			c.Errorf("a value above the limit: %v", err)
		}
		if err := first.Set("func", func() {}); err == nil {
			c.Error("a function was published")
		}
		if err := first.Delete("load"); err != nil {
			c.Error(err)
		}
		c.until(time.Second, "it is deleted everywhere", func() bool {
			return !slices.ContainsFunc(c.nodes, func(n *nekton.Node) bool {
				m, _ := n.Member("n0")
				_, err := nekton.Get[load](m, "load")
				return !errors.Is(err, nekton.ErrNoValue)
			})
		})
		m, _ := late.Member("n0")
		if _, err := nekton.Get[int](m, "large"); err == nil || errors.Is(err, nekton.ErrNoValue) {
			c.Errorf("a string was read as a number: %v", err)
		}
	})
}

func (c census) MarshalText() ([]byte, error) { return fmt.Append(nil, c.node.Stats().Alive), nil }

// A census is a value that calls a method of its node while it is encoded.
type census struct{ node *nekton.Node }

func TestAValueMayUseItsNode(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		if err := n.Set("members", census{n}); err != nil || read[string](n, n, "members") != "1" {
			c.Errorf("%q, %v", read[string](n, n, "members"), err)
		}
	})
}

// The values of a node's Config are there when others hear that it has joined.
func TestTheValuesOfANodeComeWithIt(t *testing.T) {
	with := func(c *nekton.Config) { c.Values = map[string]any{"name": c.Name} }
	virtual(t, 8, with, func(c *cluster) {
		var joined, absent atomic.Int32
		for _, n := range c.nodes[:7] {
			go func() {
				for e := range n.Events(c.Context()) {
					if e.Kind == nekton.Joined && e.Member.Name == "n7" {
						joined.Add(1)
						if _, err := nekton.Get[string](e.Member, "name"); err != nil {
							absent.Add(1)
						}
					}
				}
			}()
		}
		for range 10 {
			_ = c.nodes[7].Close()
			c.nodes = c.nodes[:7]
			c.start(with)
			time.Sleep(1077 * time.Millisecond)
		}
		if joined.Load() < 50 || absent.Load() > 0 { // it may be back before all have heard that it went
			c.Errorf("%d of %d times the value was absent", absent.Load(), joined.Load())
		}
	})
}

// Equal maps are equal values, whatever order they are encoded in.
func TestAnEqualMapIsNoChange(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		events := eventsOf(c, c.nodes[1], func() {
			for range 50 {
				if err := c.nodes[0].Set("labels", map[string]string{"zone": "a", "rack": "7", "role": "web", "version": "3"}); err != nil {
					c.Fatal(err)
				}
				time.Sleep(time.Second)
			}
		})
		if len(events) != 3 {
			c.Errorf("events are %q", events)
		}
	})
}

// A map with other keys is another value, also if they print alike.
func TestAMapWithKeysOfAnotherTypeIsAChange(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		n := c.nodes[0]
		if err := errors.Join(n.Set("shards", map[int]string{1: "a"}), n.Set("shards", map[string]string{"1": "a"})); err != nil {
			c.Fatal(err)
		}
		if got := read[map[string]string](n, n, "shards"); got["1"] != "a" {
			c.Errorf("the second map is read as %v", got)
		}
	})
}

func TestWatchFollowsOneKey(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		ctx, cancel := context.WithCancel(context.Background())
		var got []string
		done := make(chan struct{})
		watched := c.nodes[0]
		go func() {
			defer close(done)
			for v := range nekton.Watch[int](ctx, watched, "load") {
				if v.Err != nil {
					v.Value = -1
				}
				got = append(got, fmt.Sprint(v.Member.Name, " ", v.Value))
			}
		}()
		expect := func(when string, want ...string) {
			c.Helper()
			synctest.Sleep(10 * time.Second)
			if slices.Sort(got); !slices.Equal(got, want) {
				c.Errorf("%s: got %q, want %q", when, got, want)
			}
			got = nil
		}
		set := func(n *nekton.Node, key string, value any) {
			if err := n.Set(key, value); err != nil {
				c.Error(err)
			}
		}
		a, b := c.nodes[1], c.nodes[2]
		expect("nothing is published")
		set(a, "load", 1)
		set(b, "load", 2)
		expect("two values", a.Name()+" 1", b.Name()+" 2")
		set(a, "other", 3)
		expect("another key")
		set(a, "load", "heavy")
		expect("no int", a.Name()+" -1")
		set(a, "load", 4)
		expect("a new value", a.Name()+" 4")
		if err := a.Delete("load"); err != nil {
			c.Error(err)
		}
		expect("one is deleted", a.Name()+" -1")
		c.Split([]string{b.Name()})
		expect("one is suspect, and then gone", b.Name()+" -1", b.Name()+" 2")
		cancel()
		<-done
	})
}
