package main

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"unicode/utf16"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/sim"
)

const simHelp = `Simulates a cluster: the code of every node as it is, on a virtual clock and a virtual
network. Hours take seconds, and one seed gives one run, on every machine.

  nekton sim -nodes 64 -loss 5%                    a usual day: what happens?
  nekton sim -set ProbeInterval=2s                 ... with my settings
  nekton sim "start a,b,c" "wait 5s" "kill a" "wait 10s"
                                                   any lines of the language below
  nekton sim "start a,b,c" "voters all" "wait 10s" "split a from b,c" "expect a out of majority within 10s"
                                                   when does InMajority turn false in a partition?
  nekton sim story.txt                             lines from a file; - is the standard input
  nekton sim -list                                 stories: exchanges and famous failures
  nekton sim memberlist-222                        one of them, and what happens here
  nekton sim -random 10000                         does anything that may happen break a law?
  nekton sim -seed 42                              a random run once more, with all that happens

The exit status is 0 if all is as the lines expect and no law is broken, else 1. Ctrl-C ends
a run, and prints what it has shown until then.

The lines. What is in brackets may be left out. WHO and WHOM are names such as a or a,b or
n0..n9, all or others; a TIME is 300ms, 5s or 1h30m, a SHARE 20%. With "over TIME" the
nodes follow each other evenly, and "every GAP" repeats the line until heal.

`

// simulate is nekton sim.
func simulate(ctx context.Context, c *command) error {
	r := simRun{out: c.out}
	c.IntVar(&r.nodes, "nodes", 64, "on a usual day: how many nodes there are")
	c.StringVar(&r.loss, "loss", "0%", "on a usual day: the `share` of packets that get lost")
	c.Func("set", "`NAME=VALUE` of any field of Timing or sim.Settings; may be repeated. A wrong name lists them all", func(s string) error {
		r.set = append(r.set, s)
		return nil
	})
	c.BoolVar(&r.trace, "trace", false, "print all that happens at each node")
	c.BoolVar(&r.packets, "packets", false, "print what -trace does, and every packet")
	c.BoolVar(&r.list, "list", false, "list the stories, and end")
	c.Uint64Var(&r.random, "random", 0, "how many random runs to make; or how often to play a story, each time with the next seed")
	c.Uint64Var(&r.from, "from", 1, "the seed of the first of these runs; the next one has the next number")
	c.Uint64Var(&r.seed, "seed", 0, "play the random run of this seed, with all that happens; or a story with it")
	c.IntVar(&r.shrink, "shrink", 1000, "if a random run fails, how many more to spend on finding a smaller one")
	args, err := c.parse(simHelp + sim.Language())
	if err != nil {
		return err
	}
	c.Visit(func(f *flag.Flag) { r.replay = r.replay || f.Name == "seed" })
	r.sayIgnored(c, len(args) > 0)
	return r.run(ctx, args)
}

// sayIgnored names the flags that do not count beside the others. They are no error, since scripts may have them.
func (r *simRun) sayIgnored(c *command, story bool) {
	search := r.random > 0
	day := !story && !search && !r.replay
	counts := map[string]bool{
		"nodes": day, "loss": day, "trace": !search, "packets": !search, "seed": !search, "from": search, "shrink": search && !story,
	}
	c.Visit(func(f *flag.Flag) {
		if now, depends := counts[f.Name]; depends && !now && !r.list {
			fmt.Fprintf(c.err, "nekton sim: -%s does not count beside the other arguments; see nekton sim -help\n", f.Name)
		}
	})
}

// simRun is one run of the command.
type simRun struct {
	out                  io.Writer
	nodes                int
	loss                 string
	set                  []string
	trace, packets, list bool
	random, from, seed   uint64
	replay               bool // the random run of seed
	shrink               int
}

// day is what happens on a usual day.
const day = `start n0..n%d
expect agreed within 5m
lose %s
wait 1m
publish n1 colour
wait 1m
kill n2
wait 2m
poweroff n3
wait 2m
start n2..n3
wait 2m
`

func (r *simRun) run(ctx context.Context, args []string) error {
	story, err := r.story(ctx, args)
	switch {
	case err != nil:
		return err
	case r.list:
		return r.stories()
	case r.random > 0:
		return r.search(ctx, story, args)
	case r.replay && len(args) == 0:
		r.trace = true
		return r.play(ctx, sim.Random(r.seed, r.settings()...).String())
	case len(args) == 0 && r.nodes < 4:
		return usageError{errors.New("-nodes: a usual day needs 4 at least")}
	case len(args) == 0:
		return r.play(ctx, append(r.settings(), fmt.Sprintf(day, r.nodes-1, r.loss))...)
	case r.replay:
		return r.play(ctx, r.with(r.seed, story))
	}
	return r.play(ctx, append(r.settings(), story)...)
}

// story returns the lines that the arguments are, or those of the story or the file that they name.
func (r *simRun) story(ctx context.Context, args []string) (string, error) {
	if len(args) == 0 || r.list {
		return "", nil
	}
	if len(args) > 1 || strings.Contains(args[0], " ") && !isFile(args[0]) {
		return strings.Join(args, "\n"), nil
	}
	story, err := fs.ReadFile(sim.Stories, "stories/"+args[0]+".txt")
	switch {
	case args[0] == "-":
		stdin := os.Stdin
		story, err = read(ctx, func() ([]byte, error) { return io.ReadAll(stdin) })
	case err != nil:
		story, err = read(ctx, func() ([]byte, error) { return os.ReadFile(args[0]) })
	}
	switch {
	case errors.Is(err, errInterrupted):
		return "", err
	case err != nil:
		return "", usageError{fmt.Errorf("no such story, and no such file; nekton sim -list lists the stories: %w", err)}
	}
	return plain(story), nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// plain returns the text of a file, which an editor may have saved in UTF-16, with a byte-order mark, or with lines that end
// with a carriage return alone.
func plain(file []byte) string {
	text := string(file)
	for mark, order := range map[string]binary.ByteOrder{"\xff\xfe": binary.LittleEndian, "\xfe\xff": binary.BigEndian} {
		if strings.HasPrefix(text, mark) {
			units := make([]uint16, len(file)/2)
			for i := range units {
				units[i] = order.Uint16(file[2*i:])
			}
			text = string(utf16.Decode(units))
		}
	}
	return strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(text)
}

// with returns a story with a seed, and with the settings of the command line.
func (r *simRun) with(seed uint64, story string) string {
	return strings.Join(append([]string{fmt.Sprintf("seed %d", seed)}, append(r.settings(), story)...), "\n")
}

// settings are the lines of -set.
func (r *simRun) settings() (lines []string) {
	for _, s := range r.set {
		lines = append(lines, "set "+strings.Replace(s, "=", " ", 1))
	}
	return lines
}

// play runs a story, and prints a report.
func (r *simRun) play(ctx context.Context, lines ...string) error {
	if r.packets {
		lines = append([]string{"tell packets"}, lines...)
	}
	c := sim.New(sim.LAN())
	if r.trace || r.packets {
		c.Trace(r.out)
	}
	report := c.Report()
	err := c.PlayContext(ctx, strings.Join(lines, "\n"), r.out)
	if ctx.Err() != nil {
		err = errInterrupted
	} else if err != nil {
		return err
	}
	fmt.Fprintln(r.out)
	report.Write(r.out)
	return err
}

// stories lists all stories, each with its first sentence.
func (r *simRun) stories() error {
	files, err := fs.Glob(sim.Stories, "stories/*.txt")
	for _, file := range files {
		story, failed := fs.ReadFile(sim.Stories, file)
		err = errors.Join(err, failed)
		text := strings.NewReplacer("\n# ", " ", "\n#", " ").Replace(string(story))
		title, _, _ := strings.Cut(strings.TrimPrefix(text, "# "), ". ")
		fmt.Fprintf(r.out, "%-19s %s.\n", strings.TrimSuffix(filepath.Base(file), ".txt"), title)
	}
	return err
}

// search plays random runs, or a story with many seeds, until one fails, and prints how to replay that one.
func (r *simRun) search(ctx context.Context, story string, args []string) error {
	var held atomic.Uint64
	seed, err := sim.Search(r.from, r.random, func(seed uint64) (err error) {
		if len(args) > 0 {
			err = sim.New(sim.LAN()).PlayContext(ctx, r.with(seed, story), io.Discard)
		} else {
			err = sim.Random(seed, r.settings()...).RunContext(ctx)
		}
		if err == nil {
			held.Add(1)
		}
		return err
	})
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		fmt.Fprintf(r.out, "%d random runs of %d, and every law held\n", held.Load(), r.random)
		return errInterrupted
	}
	if err == nil {
		fmt.Fprintf(r.out, "%d random runs, and every law held\n", r.random)
		return nil
	}
	again := []string{"nekton", "sim"}
	for _, s := range r.set {
		again = append(again, "-set", s)
	}
	again = append(again, "-seed", strconv.FormatUint(seed, 10))
	for _, arg := range args {
		again = append(again, logs.Word(arg))
	}
	fmt.Fprintf(r.out, "%v\nreplay with: %s\n", err, strings.Join(again, " "))
	if r.shrink > 0 && len(args) == 0 {
		small := sim.Random(seed, r.settings()...).ShrinkContext(ctx, r.shrink)
		fmt.Fprintf(r.out, "\nThe smallest that was found, for nekton sim -trace FILE; %v:\n\n%s", small.Run(), small)
	}
	return errTold
}
