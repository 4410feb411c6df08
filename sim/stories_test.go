package sim

import (
	"context"
	"errors"
	"flag"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

// The traces in scenario files are documentation. When one changes, review the difference and update the file:
//
//	go test ./sim -run Stories -rewrite
var rewrite = flag.Bool("rewrite", false, "write what happened into the stories that have a trace")

// play runs every built-in scenario, and passes its text and its output to then.
func play(t *testing.T, then func(t *testing.T, file, story, came string)) {
	files, err := fs.Glob(Scenarios, "stories/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no stories", err)
	}
	for _, file := range files {
		t.Run(strings.TrimPrefix(file, "stories/"), func(t *testing.T) {
			t.Parallel()
			story, err := fs.ReadFile(Scenarios, file)
			if err != nil {
				t.Fatal(err)
			}
			var came strings.Builder
			if err := New(LAN()).Play(context.Background(), string(story), &came); err != nil {
				t.Fatalf("%v\n%s", err, &came)
			}
			then(t, file, string(story), came.String())
		})
	}
}

func TestStoriesMeetExpectations(t *testing.T) {
	testkit.SkipIfShort(t)
	play(t, func(t *testing.T, file, story, came string) {
		t.Run("trace", func(t *testing.T) {
			switch {
			case came == story:
			case *rewrite:
				if err := os.WriteFile(file, []byte(came), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("the trace has changed; -rewrite updates the file:\n%s", came)
			}
		})
	})
}

func TestCommandsAfterATraceRunWithAnyLineEnd(t *testing.T) {
	lines := []string{"start a,b", "expect agreed within 5s", "----", "an old trace", "", "expect a hold b dead within 1s"}
	for _, end := range []string{"\n", "\r\n"} {
		err := New(LAN()).Play(context.Background(), strings.Join(lines, end), io.Discard)
		if err == nil || !strings.HasPrefix(err.Error(), "line 6") {
			t.Errorf("with %q: got %v, want the last expectation to fail", end, err)
		}
	}
}

func TestNoCommandBelowATraceIsSkipped(t *testing.T) {
	const (
		head  = "start a,b\nwait 5s\n----\n"
		event = "    0.002  b: a alive\n"
		wrong = "expect a hold b dead"
	)
	for _, test := range []struct{ name, rest, want string }{
		{"a line of spaces ends the trace", event + "    \nexpct agreed", `line 6: sim: "expct agreed": unknown command`},
		{"a line of other white space ends the trace", event + "\t\u00a0\nexpct agreed", `line 6: sim: "expct agreed": unknown command`},
		{"a command ends the trace", event + wrong, "line 5: " + wrong},
		{"a command ends an empty trace", wrong, "line 4: " + wrong},
		{"an indented command ends the trace", event + "    " + wrong, "line 5: " + wrong},
		{"a command with tabs ends the trace", event + "expect\ta hold b dead", "line 5: " + wrong},
		{"a command with a comment ends the trace", event + "heal# all\nexpct agreed", `line 6: sim: "expct agreed": unknown command`},
		{"a command below a comment ends the trace", event + "# Now b.\n" + wrong, "line 6: " + wrong},
		{"a command with wrong arguments is refused", event + "kill", `line 5: sim: "kill": missing argument`},
		{"comments and other text do not end the trace", event + "# kill a\n#\n...\nand so on\n" + event + wrong, "line 10: " + wrong},
	} {
		if err := New(LAN()).Play(context.Background(), head+test.rest, io.Discard); err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %s", test.name, err, test.want)
		}
	}
}

func TestACommandThatEndsATraceIsEchoedBelowIt(t *testing.T) {
	var first, second strings.Builder
	if err := New(LAN()).Play(context.Background(), "tell packets\nstart a,b\nwait 2s\n----\nkill b\nwait 1s\n----\n", &first); err != nil {
		t.Fatal(err)
	}
	err := New(LAN()).Play(context.Background(), first.String(), &second)
	if err != nil || second.String() != first.String() || !strings.Contains(first.String(), "\nkill b\n") {
		t.Errorf("the output\n%s\nis played as\n%s\n%v", &first, &second, err)
	}
}

func TestBlankLinesCostNoMemory(t *testing.T) {
	story := strings.Repeat("\n", 1<<18) + "no command"
	c := New(LAN())
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := c.Play(context.Background(), story, io.Discard)
	runtime.ReadMemStats(&after)
	if err == nil || !strings.HasPrefix(err.Error(), "line 262145:") {
		t.Errorf("got %v, want the last line to fail", err)
	}
	if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(len(story)) {
		t.Errorf("%d bytes were allocated for a scenario of %d", allocated, len(story))
	}
}

func TestBlankLinesAreEchoed(t *testing.T) {
	for _, story := range []string{"\n", "\n\n\n", "# a\n\n\n# b\n\n", "tell nothing\n\n\n \n\n----\n\n\nstart a\n"} {
		var out strings.Builder
		if err := New(LAN()).Play(context.Background(), story, &out); err != nil || out.String() != story {
			t.Errorf("%q is echoed as %q: %v", story, out.String(), err)
		}
	}
}

func TestAContextEndsAScenarioOfBlankLines(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := New(LAN()).Play(ctx, "\n\n", io.Discard); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
