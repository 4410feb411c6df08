package memberlist

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A stately program takes some time to say what it knows, as one that reads a database.
type stately struct {
	*program
	takes time.Duration
}

func (s stately) LocalState(join bool) []byte {
	time.Sleep(s.takes)
	return s.program.LocalState(join)
}

// Each direction of a stream has the whole TCPTimeout, as with memberlist.
func TestASlowStateArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, p, q := new(wire), newProgram("red"), newProgram("blue")
		t.Cleanup(func() { time.Sleep(time.Minute) }) // until no program is called any more
		slow := func(p *program) func(*Config) {
			return func(c *Config) { p.attach(c); c.TCPTimeout, c.Delegate = 10*time.Second, stately{p, 9 * time.Second} }
		}
		a, b := w.start(t, "a", slow(p)), w.start(t, "b", slow(q))
		join(t, b, a)
		if !q.has("state of red, join true") {
			t.Errorf("when Join returns, b has heard %q", q.heard)
		}
		eventually(t, "a has the state of b", func() bool { return p.has("state of blue, join true") })
	})
}

// SendReliable returns nil only if the other side has taken the message.
func TestAMessageThatIsRefusedIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, got := new(wire), new(atomic.Int32)
		key := func(c *Config) { c.SecretKey = bytes.Repeat([]byte("k"), 16) }
		a := w.start(t, "a", func(c *Config) { key(c); c.Delegate = &slow{newProgram(""), got} })
		for name, change := range map[string]func(*Config){"without the key": nil, "of another cluster": func(c *Config) { c.Label = "other" }} {
			if err := w.start(t, name, change).SendReliable(a.LocalNode(), []byte("x")); err == nil {
				t.Errorf("a node %s was told that its message has arrived", name)
			}
		}
		if err := w.start(t, "b", key).SendReliable(a.LocalNode(), []byte("x")); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		if n := got.Load(); n != 1 {
			t.Errorf("%d messages have arrived, want 1", n)
		}
	})
}
