package main

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestSimAnswersAQuestion(t *testing.T) {
	code, out, errs := runs(t, "sim", "-nodes", "8", "-loss", "5%", "-set", "ProbeInterval=2s")
	if code != exitOK || errs != "" {
		t.Fatalf("exit %d: %s%s", code, out, errs)
	}
	for _, want := range []string{"set ProbeInterval 2s\nstart n0..n7\n", "lose 5%\n", "all nodes", "false positives: 0 of",
		"invariants held"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
}

func TestSimPlaysLinesFilesAndStories(t *testing.T) {
	file := filepath.Join(t.TempDir(), "story.txt")
	if err := os.WriteFile(file, []byte("start a,b\nexpect agreed within 1s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"start a,b", "wait 1s", "expect a hold b alive"}, "invariants held", exitOK},
		{[]string{"start a"}, "per node per second: 0.0 UDP packets", exitOK},
		{[]string{"start a,b", "expect a hold b dead"}, "line 2: expect a hold b dead: a sees b as unknown", exitFailed},
		{[]string{"start a,b", "wait 1s", "partition a from b", "expect a hold b dead within 10s"}, "invariants held", exitOK},
		{[]string{"-trace", file}, "a: b alive", exitOK},
		{[]string{"memberlist-157"}, "expect agreed within 1s", exitOK},
		{[]string{"nothing"}, "nekton sim -list", exitUsage},
		{[]string{"-list"}, "memberlist-222      Healing a long partition.\n", exitOK},
		{[]string{"-list"}, "voters              Changing voters during a partition.\n", exitOK},
		{[]string{"-loss", "50%", "crash"}, "-loss has no effect", exitOK},
		{[]string{"-seed", "7", "-random", "2"}, "-seed has no effect", exitOK},
		{[]string{"-random", "20"}, "20 random runs, all invariants held", exitOK},
		{[]string{"-random", "9", "start a,b", "wait 1s", "expect agreed"}, "9 random runs, all invariants held", exitOK},
		{[]string{"-random", "9", "-from", "5", "lose 50%", "start a,b", "wait 1s", "expect a hold b dead"},
			`nekton sim -seed 5 "lose 50%" "start a,b" "wait 1s" "expect a hold b dead"`, exitFailed},
		{[]string{"-random", "9", "nothing"}, "nekton sim -list", exitUsage},
		{[]string{"-seed", "7"}, "seed 7\n", exitOK},
		{[]string{"-rules", "swim", "slow-member"}, " dead (reported by a)", exitOK},
		{[]string{"-rules", "lifeguard", "slow-member"}, "false positives: 0 of 0", exitOK},
		{[]string{"-rules", "swim", "-random", "3"}, "3 random runs, all invariants held", exitOK},
		{[]string{"-rules", "lifeguard", "start a"}, "13 invariants held", exitOK},
		{[]string{"-rules", "raft"}, "use swim, lifeguard or nekton", exitUsage},
		{[]string{"set Rules raft"}, "use swim, lifeguard or nekton", exitFailed},
		{[]string{"-seed", "0"}, "seed 0\n", exitOK},
		{[]string{"-seed", "7", "start a,b", "wait 1s"}, "seed 7\nstart a,b\n", exitOK},
		{[]string{"-set", "ProbeInterval=1ns"}, "never end", exitFailed},
		{[]string{"-set", "GossipInterval=1ns"}, "never end", exitFailed},
		{[]string{"-set", "Values=99999999999"}, "a value is limited to 2097152 bytes", exitFailed},
	} {
		code, out, errs := runs(t, append([]string{"sim"}, test.args...)...)
		if code != test.code || !strings.Contains(out+errs, test.want) {
			t.Errorf("%q: exit %d, want %d; %q is missing in\n%s%s", test.args, code, test.code, test.want, out, errs)
		}
	}
}

// A story means the same, whatever editor has saved it. Without its line ends, it would be one long comment that holds.
func TestSimReadsStoriesAsEditorsSaveThem(t *testing.T) {
	const story = "# Two nodes\nstart a,b\nwait 1s\nexpect a hold b dead\n"
	const want = "line 4: expect a hold b dead: a sees b as alive"
	little, big := []byte("\xff\xfe"), []byte("\xfe\xff")
	for _, unit := range utf16.Encode([]rune(story)) {
		little, big = binary.LittleEndian.AppendUint16(little, unit), binary.BigEndian.AppendUint16(big, unit)
	}
	for what, text := range map[string]string{
		"plain": story, "byte-order mark": "\ufeff" + story, "Windows": strings.ReplaceAll(story, "\n", "\r\n"),
		"carriage returns": strings.ReplaceAll(story, "\n", "\r"), "UTF-16": string(little), "UTF-16, big end first": string(big),
	} {
		file := filepath.Join(t.TempDir(), "a story.txt")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, _, errs := runs(t, "sim", file); code != exitFailed || !strings.Contains(errs, want) {
			t.Errorf("%s: exit %d, %s", what, code, errs)
		}
	}
}

// A truncated file must not pass unnoticed. The exit status stays 0, as in the released commits.
func TestSimWarnsOfAnEmptyScenario(t *testing.T) {
	for text, empty := range map[string]bool{
		"": true, "\n \t\r\n": true, "\ufeff": true, "\xff\xfe": true, "# start a\n": true, "----\n 0.001  a: b alive\n": true,
		"# One node\nstart a": false, "----\n 0.001  a: b alive\n\nstart a\n": false,
		"----\n 0.001  a: b alive\n  \nstart a\n": false, "----\n 0.001  a: b alive\nstart a\n": false,
	} {
		file := filepath.Join(t.TempDir(), "scenario.txt")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"sim", file}, {"sim", "-random", "2", file}, {"sim", "-set", "Keys=on", "-seed", "7", file}} {
			code, _, errs := runs(t, args...)
			if code != exitOK || strings.Contains(errs, "warning: the scenario has no commands") != empty {
				t.Errorf("%q with %q: exit %d, stderr %q; want exit 0, and a warning: %v", args, text, code, errs, empty)
			}
		}
	}
}

func TestSimNamesTheLineOfACommandBelowATrace(t *testing.T) {
	for _, test := range []struct {
		command, want string
		code          int
	}{
		{"expect a hold b dead", "line 5: expect a hold b dead", exitFailed},
		{"expect a hold b", `line 5: sim: "expect a hold b"`, exitFailed},
		{"expct a hold b dead", "warning: line 5 is in a trace", exitOK},
		{"\u200bexpect a hold b dead", "warning: line 5 is in a trace", exitOK},
	} {
		for _, flags := range [][]string{nil, {"-random", "2"}, {"-set", "Keys=on", "-seed", "7", "-packets"}} {
			story := "start a,b\nwait 1s\n----\n    0.002  b: a alive\n" + test.command
			code, out, errs := runs(t, slices.Concat([]string{"sim"}, flags, []string{story})...)
			if code != test.code || !strings.Contains(out+errs, test.want) {
				t.Errorf("%q with %q: exit %d, want %d; %q is missing in\n%s%s", test.command, flags, code, test.code, test.want, out, errs)
			}
		}
	}
}

// What was shown until then is summed up.
func TestSimEndsWhenItIsToldTo(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on the real clock")
	}
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"-random", "1000000000"}, "of 1000000000 random runs completed, all invariants held"},
		{[]string{"start a,b", "wait 1000000h"}, "invariants held"},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		var out, errs testkit.Log
		code := run(ctx, append([]string{"sim"}, test.args...), &out, &errs)
		if code != exitFailed || !strings.Contains(out.String(), test.want) || !strings.Contains(errs.String(), "interrupted") {
			t.Errorf("%q: exit %d; %q is missing in\n%s%s", test.args, code, test.want, &out, &errs)
		}
	}
}

// Without probes, and without idle streams, which memberlist's wire does not have, no node notices that another one is dead. That soon
// breaks a law.
func TestSimTellsHowToReplayWhatBreaksALaw(t *testing.T) {
	code, out, _ := runs(t, "sim", "-random", "2", "-set", "Memberlist=on", "-set", "ProbeInterval=0s", "-shrink", "100")
	for _, want := range []string{"invariant \"", "replay with: nekton sim -set Memberlist=on -set ProbeInterval=0s -seed ",
		"Minimized scenario", "\ncalm\n"} {
		if code != exitFailed || !strings.Contains(out, want) {
			t.Errorf("exit %d: %q is missing in\n%s", code, want, out)
		}
	}
}

func TestLookingForCommandsCostsNoMemory(t *testing.T) {
	story := strings.Repeat("\n", 1000)
	if allocations := testing.AllocsPerRun(10, func() { warningAbout(story) }); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}
