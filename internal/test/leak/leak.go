package leak

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// endTimeout is how long a goroutine may take to end after a test.
const endTimeout = 5 * time.Second

// Main runs the tests of a package, and fails if they leave a goroutine behind.
func Main(m *testing.M) {
	code := m.Run()
	if left := Left(); code == 0 && left != "" {
		fmt.Fprintf(os.Stderr, "the tests left goroutines behind:\n\n%s\n", left)
		code = 1
	}
	os.Exit(code)
}

// Left returns the stacks of all goroutines but the caller's. It waits some seconds for them to end.
func Left() string {
	for deadline := time.Now().Add(endTimeout); ; time.Sleep(5 * time.Millisecond) {
		if left := others(); left == "" || time.Now().After(deadline) {
			return left
		}
	}
}

// others returns the stacks of all goroutines but the caller's and those that belong
// to the test binary.
func others() string {
	text := make([]byte, 1<<20)
	n := runtime.Stack(text, true)
	for n == len(text) {
		text = make([]byte, 2*len(text))
		n = runtime.Stack(text, true)
	}
	var all []string
	for _, stack := range strings.Split(strings.TrimSpace(string(text[:n])), "\n\n")[1:] {
		if !strings.Contains(stack, "\nos/signal.") && !strings.Contains(stack, "\ntesting.") {
			all = append(all, stack)
		}
	}
	return strings.Join(all, "\n\n")
}
