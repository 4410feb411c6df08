//go:build unix

package lease

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// A tenure is when a process held the lease, by its own account.
type tenure struct {
	name        string
	number      int64
	first, last time.Time
}

// processTTL is the TTL of the real processes.
const processTTL = 2 * time.Second

// Real processes are killed and stopped, on sockets and with the system's clocks. Terms overlap only in the moment when a stopped holder
// resumes. The test runs for the duration in NEKTON_PROCESSES, or for ten minutes with NEKTON_LONG.
func TestRealProcessesThatAreKilledAndStopped(t *testing.T) {
	if name := os.Getenv("NEKTON_LEASE_WORKER"); name != "" {
		holdForEver(t, name, strings.Fields(os.Getenv("NEKTON_LEASE_ADDRESSES")))
		return
	}
	if os.Getenv("NEKTON_PROCESSES")+os.Getenv("NEKTON_LONG") == "" {
		t.Skip("it runs in real time: set NEKTON_PROCESSES=50s")
	}
	length, err := time.ParseDuration(cmp.Or(os.Getenv("NEKTON_PROCESSES"), "10m"))
	if err != nil {
		t.Fatal(err)
	}
	var listeners []net.Listener // all at once, or they might get the same port
	var addresses []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close() // also if the next one fails
		listeners, addresses = append(listeners, l), append(addresses, l.Addr().String())
	}
	for _, l := range listeners {
		_ = l.Close()
	}
	ctx := t.Context()
	var group sync.WaitGroup
	var mu sync.Mutex // guards what follows
	tenures := map[int64]*tenure{}
	start := func(name string) *exec.Cmd {
		c := exec.CommandContext(ctx, os.Args[0], "-test.run", "^TestRealProcessesThatAreKilledAndStopped$")
		c.Env = append(os.Environ(), "NEKTON_LEASE_WORKER="+name, "NEKTON_LEASE_ADDRESSES="+strings.Join(addresses, " "))
		out, err := c.StdoutPipe()
		if err == nil {
			err = c.Start()
		}
		if err != nil {
			t.Fatal(err)
		}
		group.Go(func() {
			for lines := bufio.NewScanner(out); lines.Scan(); {
				var number, at int64
				if n, _ := fmt.Sscanf(lines.Text(), "holds %d at %d", &number, &at); n != 2 {
					continue
				}
				mu.Lock()
				held := tenures[number]
				if held == nil {
					held = &tenure{name, number, time.Unix(0, at), time.Time{}}
					tenures[number] = held
				}
				held.last = time.Unix(0, at)
				mu.Unlock()
			}
		})
		return c
	}
	names, workers := []string{"a", "b", "c"}, map[string]*exec.Cmd{}
	for _, name := range names {
		workers[name] = start(name)
	}
	stopped := map[string][]time.Time{} // when each went on
	killed, began := 0, time.Now()
	for time.Sleep(MaxTerm); time.Since(began) < length; {
		time.Sleep(processTTL/2 + rand.N(processTTL/2))
		name := names[rand.IntN(3)]
		mu.Lock()
		for _, held := range tenures { // mostly the holder
			if time.Since(held.last) < 200*time.Millisecond && rand.IntN(5) > 0 {
				name = held.name
			}
		}
		mu.Unlock()
		if time.Since(began) > time.Duration(killed+1)*3*MaxTerm { // seldom, because of the quiet period that follows
			killed++
			_ = workers[name].Process.Kill()
			_ = workers[name].Wait()
			workers[name] = start(name)
			continue
		}
		_ = workers[name].Process.Signal(syscall.SIGSTOP)
		time.Sleep(processTTL/2 + rand.N(processTTL*3/2))
		stopped[name] = append(stopped[name], time.Now())
		_ = workers[name].Process.Signal(syscall.SIGCONT)
	}
	time.Sleep(processTTL) // for the last one that was stopped to show what it does
	for _, w := range workers {
		_ = w.Process.Kill()
		_ = w.Wait()
	}
	group.Wait()

	late := 0
	for _, held := range tenures {
		for _, next := range tenures {
			if next.number <= held.number || next.first.After(held.last) {
				continue
			}
			woke := false
			for _, at := range stopped[held.name] {
				woke = woke || held.last.After(at) && held.last.Sub(at) < time.Second
			}
			if late++; !woke {
				t.Errorf("%s works with number %d until %v, and %s with %d from %v on",
					held.name, held.number, held.last, next.name, next.number, next.first)
			}
		}
	}
	stops := len(stopped["a"]) + len(stopped["b"]) + len(stopped["c"])
	t.Logf("%d holders, %d killed, %d stopped; %d worked on for a moment when they woke", len(tenures), killed, stops, late)
	if len(tenures) < int(length/(15*time.Second)) {
		t.Error("too few holders for a meaningful test")
	}
}

// holdForEver is what the processes do.
func holdForEver(t *testing.T, name string, addresses []string) {
	node, err := nekton.Start(nekton.Config{
		Name: name, Listen: addresses[name[0]-'a'], Join: addresses, Voters: []string{"a", "b", "c"},
	})
	if err != nil {
		t.Fatal(err)
	}
	leases := New(node)
	for err := ErrLost; errors.Is(err, ErrLost); {
		err = leases.Hold(context.Background(), "job", processTTL, func(ctx context.Context, number int64) error {
			for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				fmt.Printf("holds %d at %d\n", number, time.Now().UnixNano())
			}
			return nil
		})
	}
	t.Fatal("the node was closed")
}
