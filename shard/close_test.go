//go:build go1.25

package shard

import (
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
)

// handlerGoroutines counts the goroutines that serve a topic, on all nodes of the caller's synctest bubble.
func handlerGoroutines() (count int) {
	synctest.Wait()
	dump := make([]byte, 16<<20)
	stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
	bubble := func(stack string) string {
		header, _, _ := strings.Cut(stack, "]")
		_, number, _ := strings.Cut(header, "synctest bubble ")
		return number
	}
	for _, stack := range stacks {
		if bubble(stack) == bubble(stacks[0]) && strings.Contains(stack, ".runHandler(") {
			count++
		}
	}
	return count
}

func TestCloseRemovesTheHandlerOfItsOwnGroupOnly(t *testing.T) {
	alone(t, func(t *testing.T, node *nekton.Node, leases *lease.Leases) {
		c, others := Config{Name: "jobs"}, handlerGoroutines()
		expect := func(when string, handlers int) {
			t.Helper()
			_, err := node.Ask(t.Context(), node.Name(), c.key("voter"), []byte("{}"))
			if got := handlerGoroutines() - others; got != handlers || errors.Is(err, nekton.ErrNoHandler) != (handlers == 0) {
				t.Errorf("%s: %d handlers, want %d; a request gets: %v", when, got, handlers, err)
			}
		}
		old := join(t, node, leases, c)
		expect("joined", 1)
		old.Close()
		expect("closed", 0)
		again := join(t, node, leases, c)
		old.Close()
		expect("joined again, and the old group closed twice", 1)
		again.Close()
		expect("both closed", 0)
	})
}
