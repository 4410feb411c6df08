// Serfs runs agents of serf on memberlist and on nekton, and prints one table. It is the same program with
// either, but for one line in go.mod. The agents live in some processes, on loopback.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/bench/either"
)

func main() {
	if len(os.Args) == 4 && os.Args[1] == "agents" {
		exit(agents(os.Args[2:]))
	}
	size := flag.Int("agents", 64, "number of agents, a multiple of 8")
	rest := flag.Duration("rest", 30*time.Second, "duration of the idle measurement")
	hang := flag.Duration("hang", 3*time.Minute, "duration of the phase in which eight agents are paused repeatedly")
	flag.Parse()
	exit(compare(*size, *rest, *hang))
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// figures are those of one library.
type figures struct {
	joins        []float64 // how many seconds it takes until all know all, if all join through one
	cpu, garbage float64   // at rest, per agent and second
	events       []float64 // how many seconds it takes until all hear what a program says
	deaths       []float64 // how many seconds it takes until all know of one
	falsely      int       // agents that others have declared dead, although they never hung
}

func compare(size int, rest, hang time.Duration) error {
	dir, err := os.MkdirTemp("", "serfs")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	programs, err := either.Build(dir, "serfs")
	if err != nil {
		return err
	}
	var f [2]figures
	for i, program := range programs {
		if f[i], err = measure(program, size, rest, hang); err != nil {
			return fmt.Errorf("%s: %w", either.Libraries[i], err)
		}
	}
	fmt.Printf("| %d serf agents | memberlist | nekton |\n| --- | ---: | ---: |\n", size)
	row := func(what string, of func(*figures) string) {
		fmt.Printf("| %s | %s | %s |\n", what, of(&f[0]), of(&f[1]))
	}
	row("Convergence after a mass join, one seed", func(f *figures) string { return seconds(f.joins) })
	row("Idle CPU time, relative to memberlist", func(g *figures) string { return fmt.Sprintf("%.2f", g.cpu/f[0].cpu) })
	row("Idle allocations, relative to memberlist", func(g *figures) string { return fmt.Sprintf("%.2f", g.garbage/f[0].garbage) })
	row("User event propagation to all agents", func(f *figures) string { return seconds(f.events) })
	row("Detection latency, agent crash", func(f *figures) string { return seconds(f.deaths) })
	row(fmt.Sprintf("Healthy agents declared failed while eight pause for 8 s of every 9, for %v", hang),
		func(f *figures) string { return fmt.Sprint(f.falsely) })
	return nil
}

// seconds shows the median and the longest of some durations.
func seconds(all []float64) string {
	slices.Sort(all)
	return fmt.Sprintf("%.2g s (max %.2g s)", all[len(all)/2], all[len(all)-1])
}

const (
	groups  = 8
	joins   = 3
	crashes = 5
	hangs   = "hangs" // the names of agents that hang begin with this
)

func measure(program string, size int, rest, hang time.Duration) (f figures, err error) {
	var processes []*process
	end := func() {
		for _, p := range processes {
			p.end()
		}
		processes = nil
	}
	defer end()
	do := func(what ...any) (answers []string) {
		if err == nil {
			answers, err = all(processes, what...)
		}
		return answers
	}
	for range joins {
		end()
		for i := range 2 * groups { // the second half has one agent each, which will hang
			prefix, agents := "group", size/groups-1
			if i >= groups {
				prefix, agents = hangs, 1
			}
			p, err := startProcess(program, fmt.Sprintf("%s%d-", prefix, i), agents)
			if err != nil {
				return f, err
			}
			processes = append(processes, p)
		}
		began := time.Now()
		do("join", processes[0].addr)
		do("alive", size)
		f.joins = append(f.joins, time.Since(began).Seconds())
	}

	time.Sleep(rest) // until all news is told
	before := sum(do("used"))
	time.Sleep(rest)
	after, units := sum(do("used")), rest.Seconds()*float64(size)
	f.cpu, f.garbage = (after[0]-before[0])/units, (after[1]-before[1])/units

	for i := range crashes {
		began := time.Now()
		if err == nil {
			_, err = processes[i].do("event", i)
		}
		do("heard", i)
		f.events = append(f.events, time.Since(began).Seconds())
		time.Sleep(time.Second)
		began = time.Now()
		if err == nil {
			_, err = processes[i].do("crash")
		}
		do("alive", size-i-1)
		f.deaths = append(f.deaths, time.Since(began).Seconds())
	}

	died := failed(do("failed"))
	var group sync.WaitGroup
	for i, p := range processes[groups:] {
		group.Go(func() {
			time.Sleep(9 * time.Second * time.Duration(i) / groups)
			for began := time.Now(); time.Since(began) < hang; time.Sleep(time.Second) {
				_ = p.Process.Signal(syscall.SIGSTOP)
				time.Sleep(8 * time.Second)
				_ = p.Process.Signal(syscall.SIGCONT)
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
	for _, name := range strings.Fields(strings.Join(answers, " ")) {
		if !strings.HasPrefix(name, hangs) {
			names[name] = true
		}
	}
	return names
}

// sum adds what processes have used.
func sum(answers []string) (total [2]float64) {
	for _, answer := range answers {
		var used [2]float64
		_, _ = fmt.Sscan(answer, &used[0], &used[1])
		total[0], total[1] = total[0]+used[0], total[1]+used[1]
	}
	return total
}
