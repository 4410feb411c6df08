package interop

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/leak"
)

func TestMain(m *testing.M) { leak.Main(m) }

// All members have the same pace: five times that of a data centre.
const (
	probeInterval    = 200 * time.Millisecond
	probeTimeout     = 100 * time.Millisecond
	gossipInterval   = 40 * time.Millisecond
	pushPullInterval = 500 * time.Millisecond
	suspicionMult    = 4
)

// A log keeps what is logged. The zero value is empty.
type log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *log) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// complaints returns the errors that hashicorp's libraries have logged, but for those of a busy machine
// and of members that were killed.
func (l *log) complaints() (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		network := slices.ContainsFunc([]string{"timeout", "refused", "EOF", "reset"}, func(s string) bool { return strings.Contains(line, s) })
		if strings.Contains(line, "[ERR]") && !network {
			lines = append(lines, line)
		}
	}
	return lines
}

// eventually waits until wrong finds nothing wrong any more, and fails if it takes longer than d. It
// returns how long it took.
func eventually(t *testing.T, d time.Duration, wrong func() string) time.Duration {
	t.Helper()
	began := time.Now()
	for {
		what := wrong()
		switch took := time.Since(began); {
		case what == "":
			return took
		case took > d:
			t.Fatalf("after %v: %s", took.Round(time.Millisecond), what)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// A lister lists the live members.
type lister interface{ living() []string }

// agree returns what is wrong until everybody lists exactly these names.
func agree[L lister](all []L, names ...string) func() string {
	slices.Sort(names)
	return func() string {
		for i, l := range all {
			if got := l.living(); !slices.Equal(got, names) {
				return fmt.Sprintf("no. %d lists %v, want %v", i, got, names)
			}
		}
		return ""
	}
}
