// Command nekton runs, inspects and simulates nekton clusters.
//
//	nekton agent    run one node and print its events
//	nekton members  list the members of a running cluster
//	nekton doctor   diagnose a running cluster
//	nekton why      explain the state and history of one member
//	nekton shards   show the shard groups, or why a key does not run
//	nekton page     serve a live dashboard of a running cluster
//	nekton forget   declare that failed members are gone for good
//	nekton keygen   create a key file
//	nekton rotate   rotate the key in a key file
//	nekton keys     derive read-only keys
//	nekton demo     run a local cluster through failures and recovery
//	nekton sim      simulate a cluster in virtual time
//	nekton lab      explore the simulator in a browser
//	nekton version  print the version
//
// Run nekton COMMAND -help for details. [The reference] has the exit statuses and the formats of files and output.
//
// [The reference]: https://github.com/nekton-go/nekton/blob/main/docs/reference/cli.md
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The exit codes of the process.
const (
	exitOK      = 0
	exitFailed  = 1 // the command has failed
	exitUsage   = 2 // the command line is invalid
	exitUnheard = 3 // no peer acknowledged that the agent left
)

var (
	errUnheard = errors.New("the leave is incomplete")
	errTold    = errors.New("the failure has already been printed")

	// errInterrupted means that the command has ended early, because the user wanted it.
	errInterrupted = errors.New("interrupted")
)

// A usageError is a mistake in the command line.
type usageError struct{ error }

func main() {
	// Signals are caught until the end: timeout(1) and others send two, and the second one should not change the exit code.
	ctx, _ := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

const help = `nekton runs, inspects and simulates clusters: membership, failure detection, metadata, quorum,
messaging, leader election and sharding.

  nekton agent    run one node and print its events
  nekton keygen   create a key file for an encrypted cluster
  nekton rotate   rotate the key in a key file
  nekton demo     run a local cluster through failures and recovery
  nekton sim      simulate a cluster in virtual time
  nekton lab      explore the simulator in a browser
  nekton version  print the version

Inspect a running cluster through any of its members:

  nekton members HOST:PORT     list the members
  nekton doctor HOST:PORT      diagnose problems and suggest remedies
  nekton why HOST:PORT NAME    explain the state and history of one member
  nekton shards HOST:PORT      show the shard groups; with a KEY, why it does not run
  nekton page HOST:PORT        serve a live dashboard
  nekton keys FILE             derive read-only keys for an encrypted cluster

Change it:

  nekton forget HOST:PORT NAME…  declare that failed members are gone for good

Run nekton COMMAND -help for details.
`

const versionHelp = "Prints the module version, the commit if known, the Go version and the platform. So do -v and -version.\n"

// commands returns the subcommands by name, except for help and version.
func commands() map[string]func(context.Context, *command) error {
	return map[string]func(context.Context, *command) error{
		"demo": demo, "agent": agent, "sim": simulate, "lab": showLab, "members": members, "why": why,
		"shards": shards, "doctor": doctor, "page": showPage, "keygen": keygen, "rotate": rotate, "keys": readerKeys, "forget": forget,
	}
}

// run is the whole program. It returns the exit code.
func run(ctx context.Context, args []string, out, errs io.Writer) int {
	if len(args) == 0 {
		fmt.Fprint(errs, help)
		return exitUsage
	}
	if args[0] == "help" && len(args) > 1 {
		args = []string{args[1], "-help"}
	}
	do := commands()[args[0]]
	if do == nil {
		switch args[0] {
		case "-h", "-help", "--help", "help":
			fmt.Fprint(out, help)
			return exitOK
		case "version", "-v", "-version", "--version":
			if len(args) > 1 && slices.Contains([]string{"-h", "-help", "--help"}, args[1]) {
				fmt.Fprint(out, versionHelp)
				return exitOK
			}
			fmt.Fprintln(out, version())
			return exitOK
		}
		fmt.Fprintf(errs, "nekton: unknown command %q; see nekton help\n", args[0])
		return exitUsage
	}
	c := &command{FlagSet: flag.NewFlagSet(args[0], flag.ContinueOnError), given: args[1:], out: out, err: errs}
	c.SetOutput(io.Discard) // run prints errors
	err := do(ctx, c)
	var usage usageError
	switch {
	case err == nil || errors.Is(err, flag.ErrHelp):
		return exitOK
	case errors.Is(err, errTold):
		return exitFailed
	}
	fmt.Fprintf(c.err, "nekton %s: %v\n", args[0], strings.TrimPrefix(err.Error(), "nekton: "))
	switch {
	case errors.As(err, &usage):
		return exitUsage
	case errors.Is(err, errUnheard):
		return exitUnheard
	}
	return exitFailed
}

// A command is one invocation of a subcommand.
type command struct {
	*flag.FlagSet
	given    []string
	out, err io.Writer

	beforeOperand []string // the words up to the first that belongs to no flag
}

// parse reads the flags, wherever they stand, and returns the other arguments.
func (c *command) parse(help string) (rest []string, err error) {
	for left := c.given; ; left = c.Args()[1:] {
		err := c.Parse(left)
		if errors.Is(err, flag.ErrHelp) {
			heading := ""
			c.VisitAll(func(*flag.Flag) { heading = "\nFlags:\n" })
			fmt.Fprint(c.out, help, heading)
			c.SetOutput(c.out)
			c.PrintDefaults()
			return nil, err
		}
		if err != nil {
			return nil, usageError{fmt.Errorf("%w; see nekton %s -help", err, c.Name())}
		}
		if c.NArg() == 0 {
			return rest, nil
		}
		if rest == nil {
			c.beforeOperand = c.given[:len(c.given)-c.NArg()]
		}
		rest = append(rest, c.Arg(0))
	}
}

// duration is [flag.FlagSet.Duration], whose error for a missing unit is only "parse error".
func (c *command) duration(name string, value time.Duration, usage string) *time.Duration {
	c.Var((*durationFlag)(&value), name, usage)
	return &value
}

type durationFlag time.Duration

func (d *durationFlag) String() string { return time.Duration(*d).String() }

func (d *durationFlag) Set(text string) error {
	value, err := time.ParseDuration(text)
	if err != nil {
		return errors.New("want a number with a unit, such as 30s")
	}
	*d = durationFlag(value)
	return nil
}
