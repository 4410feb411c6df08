//go:build examples

package main

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Each value is loaded once, whichever member is asked, even after one member has joined and another has crashed.
func TestValuesOutliveTheirOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var loaded atomic.Int32
		var caches []*cache
		start := func(name string) {
			node, err := nekton.Start(nekton.Config{Name: name, Join: []string{"a"}, Network: network.Host(name)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(node.Kill)
			c := newCache(node, func(key string) []byte {
				loaded.Add(1)
				return []byte("value of " + key)
			})
			go func() {
				for range node.Events(t.Context()) {
					c.drop()
				}
			}()
			caches = append(caches, c)
		}
		const keys = 100
		read := func(when string, copies int) {
			time.Sleep(10 * time.Second)
			for _, c := range caches {
				for key := range keys {
					if key := fmt.Sprint(key/2, "\x00\xff"[:key%2*2]); string(c.get(t.Context(), key)) != "value of "+key {
						t.Errorf("%s, %s has another value for %s", when, c.node.Name(), key)
					}
				}
			}
			kept := 0
			for _, c := range caches {
				for range c.values.Range {
					kept++
				}
			}
			if n := loaded.Load(); n != keys || kept != copies {
				t.Errorf("%s, %d values were loaded %d times, and are kept %d times, not %d", when, keys, n, kept, copies)
			}
		}
		for _, name := range []string{"a", "b", "c", "d"} {
			start(name)
		}
		read("at first", 2*keys)
		start("e")
		read("with a newcomer", 2*keys)
		caches[3].node.Kill()
		caches = append(caches[:3], caches[4])
		read("after a crash", 2*keys)
	})
}

func TestValuesThatAreReadOutliveARollingRestartAndAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const keys = 20
		loaded, caches := 0, map[string]*cache{}
		c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
			node, err := nekton.Start(c)
			if err == nil {
				caches[c.Name] = newCache(node, func(string) []byte { loaded++; return nil })
			}
			return node, err
		}, "a", "b", "c")
		readAll := func() {
			for key := range keys {
				began := time.Now()
				caches["a"].get(t.Context(), fmt.Sprint(key))
				if took := time.Since(began); took > 400*time.Millisecond {
					t.Errorf("a read takes %v", took)
				}
			}
		}
		c.WaitAgreed()
		readAll()
		for _, name := range []string{"a", "b", "c"} {
			c.Restart(name)
			c.WaitAgreed()
			readAll()
		}
		c.Pause("b")
		readAll()
		if loaded != keys {
			t.Errorf("%d values were loaded %d times", keys, loaded)
		}
	})
}
