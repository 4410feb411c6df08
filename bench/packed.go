package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
)

// A packedHost is the result of starting many nodes at once on loopback, in one process that has one core.
type packedHost struct {
	Took                   float64 // seconds until all list all; at least impatience if they do not
	CPU                    float64 // seconds per node, until then
	Failures               float64 // false positives, in all
	RSS, Goroutines, Files float64 // per node; the peak of the RSS is in bytes, and zero without /proc
}

// packedEnv makes this program measure a packedHost, and print it as JSON. It holds the index of the kind, and the number of nodes.
const packedEnv = "NEKTON_BENCH_PACKED"

// settlingPerNode gives nekton's nodes the time to open their idle connections before the resources are counted.
const settlingPerNode = 25 * time.Millisecond

// packedKinds are the two libraries, and nekton without its idle connections.
func packedKinds() [3]kind {
	return [3]kind{kinds[0], kinds[1], startNekton(nekton.Timing{NoIdleStreams: true})}
}

func runPackedHost(setting string) error {
	var library, members int
	if _, err := fmt.Sscan(setting, &library, &members); err != nil {
		return fmt.Errorf("%s: %w", packedEnv, err)
	}
	start := packedKinds()[library]
	before, all, errs := resources(), make([]peer, members), make([]error, members)
	first, seed, err := start(name(0), nil, "")
	if err != nil {
		return err
	}
	all[0] = first
	cpu, _ := used()
	began := time.Now()
	var starting sync.WaitGroup
	for i := 1; i < members; i++ {
		starting.Go(func() {
			all[i], _, errs[i] = start(name(i), nil, seed)
			for list, ok := all[i].(*theirs); ok && list.Memberlist != nil && errs[i] != nil && time.Since(began).Seconds() < impatience; {
				_, errs[i] = list.Join([]string{seed}) // its seed rejects joins beyond 128 at a time
			}
		})
	}
	starting.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for time.Since(began).Seconds() < impatience && slices.ContainsFunc(all, func(m peer) bool { return m.known() != members }) {
		time.Sleep(50 * time.Millisecond)
	}
	moreCPU, _ := used()
	size := float64(members)
	h := packedHost{Took: time.Since(began).Seconds(), CPU: (moreCPU - cpu) / size}
	time.Sleep(time.Duration(members) * settlingPerNode)
	after := resources()
	h.RSS, h.Goroutines, h.Files = (after.RSS-before.RSS)/size, (after.Goroutines-before.Goroutines)/size, (after.Files-before.Files)/size
	for _, m := range all {
		h.Failures += float64(m.failures())
	}
	return json.NewEncoder(os.Stdout).Encode(h)
}

// resources returns what this process holds.
func resources() (h packedHost) {
	files, _ := os.ReadDir("/dev/fd")
	status, _ := os.ReadFile("/proc/self/status")
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	_, _ = fmt.Sscan(peak, &h.RSS) // without it, the figure stays zero
	return packedHost{RSS: 1024 * h.RSS, Goroutines: float64(runtime.NumGoroutine()), Files: float64(len(files))}
}

// packedRows measures the kinds in turns, each run in a process of its own.
func (b *bench) packedRows() {
	self, err := os.Executable()
	b.check(err)
	var runs [3][]packedHost
	for range b.size.realRuns {
		for i := range packedKinds() {
			child := exec.Command(self)
			child.Env = append(os.Environ(), "GOMAXPROCS=1", fmt.Sprintf("%s=%d %d", packedEnv, i, b.size.packed))
			child.Stderr = os.Stderr
			out, err := child.Output()
			b.check(err)
			var h packedHost
			b.check(json.Unmarshal(out, &h))
			runs[i] = append(runs[i], h)
		}
	}
	middle := func(kind int, of func(packedHost) float64) float64 {
		var values []float64
		for _, h := range runs[kind] {
			values = append(values, of(h))
		}
		return median(values)
	}
	row := func(what string, show func(float64) string, of func(packedHost) float64) {
		b.figure(what, show, func(i int) float64 { return middle(i, of) })
	}
	resourceRows := func(what string, show func(float64) string, of func(packedHost) float64) {
		row(what, show, of)
		b.figure(what+", with `NoIdleStreams`", show, func(i int) float64 { return middle(2*i, of) })
	}
	const what = "{packed} nodes on one core: "
	row(what+"mass start on real sockets", duration, func(h packedHost) float64 { return orNever(h.Took) })
	row(what+"false positives", plain, func(h packedHost) float64 { return h.Failures })
	row(what+"CPU time per node", duration, func(h packedHost) float64 { return h.CPU })
	resourceRows(what+"peak RSS per node", bytes, func(h packedHost) float64 { return h.RSS })
	resourceRows(what+"goroutines per node", plain, func(h packedHost) float64 { return h.Goroutines })
	resourceRows(what+"file descriptors per node", plain, func(h packedHost) float64 { return h.Files })
}
