// Serfs runs serf agents on memberlist, on nekton with and without fast crash detection, and in a mixed cluster, and prints one table.
// It is the same program on either library, apart from one line in go.mod. The agents run on loopback. Those that are killed or paused
// have a process of their own, and the others share eight.
package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/bench/either"
	"github.com/nekton-go/nekton/bench/posix"
	"github.com/nekton-go/nekton/internal/lab/tables"
)

func main() {
	if len(os.Args) == 4 && os.Args[1] == "agents" {
		exit(agents(os.Args[2:]))
	}
	size := flag.Int("agents", 64, "number of agents, a multiple of 8 and at least 24")
	rest := flag.Duration("rest", 30*time.Second, "how long a cluster settles; the idle measurement takes three times as long")
	hang := flag.Duration("hang", time.Minute, "duration of the phase in which eight agents are paused repeatedly")
	root := flag.String("write", "", "write the table into the repository in this `directory`")
	flag.Parse()
	if *size < 3*groups || *size%groups != 0 {
		exit(fmt.Errorf("-agents is %d, want a multiple of 8 and at least 24", *size))
	}
	exit(compare(*size, *rest, *hang, *root))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// A variant is one column of the table.
type variant struct {
	name     string
	programs [2]string // for the processes with even and with odd numbers
	fast     bool
}

// figures are those of one variant.
type figures struct {
	variant
	joins        []float64    // how many seconds it takes until all know all, if all join through one
	cpu, garbage float64      // at rest, per agent and second
	events       []float64    // how many seconds it takes until all hear what a program says
	deaths       [2][]float64 // how many seconds it takes until all know of one, by the program of the killed process
	falsely      int          // agents that others have declared dead, although they never hung
}

func compare(size int, rest, hang time.Duration, root string) error {
	dir, err := os.MkdirTemp("", "serfs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, err := either.Build(dir, "serfs")
	if err != nil {
		return err
	}
	theirs, ours := programs[0], programs[1]
	variants := []variant{
		{"memberlist v0.7.0", [2]string{theirs, theirs}, false},
		{"nekton", [2]string{ours, ours}, false},
		{"nekton with fast crash detection", [2]string{ours, ours}, true},
		{"half memberlist, half fast", programs, true},
	}
	f := make([]figures, len(variants))
	for i, v := range variants {
		fmt.Fprintln(os.Stderr, "measuring:", v.name)
		if f[i], err = measure(v, size, rest, hang); err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
		f[i].variant = v
	}
	fmt.Fprintln(os.Stderr, "measuring: all idle clusters")
	if err := measureIdle(f, size, rest); err != nil {
		return err
	}
	lines := table(size, f, programs)
	fmt.Println(strings.Join(lines, "\n"))
	if root == "" {
		return nil
	}
	return tables.Update(filepath.Join(root, tables.Benchmarks), func(page *tables.Page) error {
		return page.Rewrite("make bench-serf", func([]string) []string { return lines })
	})
}

func table(size int, f []figures, programs [2]string) (lines []string) {
	row := func(what string, of func(*figures) string) {
		cells := tables.Row{what}
		for i := range f {
			cells = append(cells, of(&f[i]))
		}
		lines = append(lines, cells.String())
	}
	row(fmt.Sprint(size, " serf agents: median (slowest)"), func(f *figures) string { return f.name })
	row("---", func(*figures) string { return "---:" })
	for i, library := range either.Libraries {
		row("All detect a killed agent of "+library, func(f *figures) string { return seconds(f.deathsOf(programs[i])) })
	}
	row("A user event reaches all", func(f *figures) string { return seconds(f.events) })
	row("Convergence when all join through one seed", func(f *figures) string { return seconds(f.joins) })
	row("False positives while eight agents are paused for 8 s of every 9", func(f *figures) string { return fmt.Sprint(f.falsely) })
	row("Idle allocations, relative to memberlist", func(g *figures) string { return fmt.Sprintf("%.2f", g.garbage/f[0].garbage) })
	row("Idle CPU time, relative to memberlist", func(g *figures) string { return fmt.Sprintf("%.2f", g.cpu/f[0].cpu) })
	return lines
}

// deathsOf returns the detection latencies for the agents of one program. They differ in a mixed cluster.
func (f *figures) deathsOf(program string) (took []float64) {
	for i, p := range f.programs {
		if p == program {
			took = append(took, f.deaths[i]...)
		}
	}
	return took
}

// seconds shows the median and the longest of some durations.
func seconds(all []float64) string {
	if len(all) == 0 {
		return "–"
	}
	slices.Sort(all)
	return fmt.Sprintf("%.2g s (%.2g s)", all[len(all)/2], all[len(all)-1])
}

const (
	groups = 8
	joins  = 3
	events = 15
	hangs  = "hangs" // the names of agents that hang begin with this
)

// start starts the processes of a cluster, which have yet to join. The second third is for pauses, and the last third for kills.
func (v variant) start(size int) (processes []*process, err error) {
	for i := range 3 * groups {
		prefix := []string{"group", hangs, "victim"}[i/groups]
		agents := 1
		if i < groups {
			agents = size/groups - 2
		}
		p, err := startProcess(v.programs[i%2], fmt.Sprintf("%s%d-", prefix, i), agents, v.fast)
		if err != nil {
			endAll(processes)
			return nil, err
		}
		processes = append(processes, p)
	}
	return processes, nil
}

func measure(v variant, size int, rest, hang time.Duration) (f figures, err error) {
	var processes []*process
	defer func() { endAll(processes) }()
	do := func(what ...any) (answers []string) {
		if err == nil {
			answers, err = all(processes, what...)
		}
		return answers
	}
	for range joins {
		endAll(processes)
		if err == nil {
			processes, err = v.start(size)
		}
		if err != nil {
			return f, err
		}
		began := time.Now()
		do("join", processes[0].addr)
		do("alive", size)
		f.joins = append(f.joins, time.Since(began).Seconds())
	}

	time.Sleep(rest) // until all news is told

	for i := range events {
		began := time.Now()
		if err == nil {
			_, err = processes[i%groups].do("event", i)
		}
		do("heard", i)
		f.events = append(f.events, time.Since(began).Seconds())
		time.Sleep(2*time.Second + rand.N(time.Second)) // at another phase of the gossip interval
	}

	for killed := 1; killed <= groups; killed++ {
		last := len(processes) - 1
		victim, began := processes[last], time.Now()
		processes = processes[:last]
		victim.end()
		do("alive", size-killed)
		f.deaths[last%2] = append(f.deaths[last%2], time.Since(began).Seconds())
		time.Sleep(3 * time.Second)
	}

	died := failed(do("failed"))
	var group sync.WaitGroup
	for i, p := range processes[groups:] {
		group.Go(func() {
			time.Sleep(9 * time.Second * time.Duration(i) / groups)
			for began := time.Now(); time.Since(began) < hang; time.Sleep(time.Second) {
				_ = p.Process.Signal(posix.Pause)
				time.Sleep(8 * time.Second)
				_ = p.Process.Signal(posix.Resume)
			}
		})
	}
	group.Wait()
	f.falsely = len(failed(do("failed"))) - len(died)
	return f, err
}

// failed are all that some agent has seen fail, but for those that hang.
func failed(answers []string) (names map[string]bool) {
	names = map[string]bool{}
	for name := range strings.FieldsSeq(strings.Join(answers, " ")) {
		if !strings.HasPrefix(name, hangs) {
			names[name] = true
		}
	}
	return names
}
