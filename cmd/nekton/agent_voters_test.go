package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf16"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// A follower is a node that follows its own copy of the voters file, as an agent does, in virtual time.
type follower struct {
	*nekton.Node
	file   string
	log    testkit.Log
	hangup chan os.Signal
}

// followers are a cluster on an in-memory network.
type followers struct {
	*testing.T
	network nektontest.Network
	nodes   map[string]*follower
}

const three, five = `["a", "b", "c"]`, `["a", "b", "c", "d", "e"]`

// withFollowers runs a test on the voters a, b and c.
func withFollowers(t *testing.T, test func(*followers)) {
	synctest.Test(t, func(t *testing.T) {
		c := &followers{T: t, nodes: map[string]*follower{}}
		c.start(three, "a", "b", "c")
		c.keepQuorum(10 * time.Second)
		test(c)
	})
}

// start starts nodes with a file, and gives them time to join.
func (c *followers) start(text string, names ...string) {
	for _, name := range names {
		f := &follower{file: filepath.Join(c.TempDir(), "voters.json"), hangup: make(chan os.Signal)}
		c.nodes[name] = f
		c.write(text, name)
		voters, err := readVoters(f.file)
		if err == nil {
			config := nekton.Config{Name: name, Join: []string{"a"}, Voters: voters, Network: c.network.Host(name), Logger: quiet()}
			f.Node, err = startAgent(config, true)
		}
		if err != nil {
			c.Fatal(err)
		}
		file := votersFile{name: f.file, node: f.Node, log: slog.New(slog.NewTextHandler(&f.log, nil)), applied: voters}
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { file.follow(ctx, f.hangup) })
		c.Cleanup(func() { stop(); running.Wait(); f.Kill() })
	}
	time.Sleep(3 * time.Second)
}

func (c *followers) write(text string, names ...string) {
	for _, name := range names {
		if err := os.WriteFile(c.nodes[name].file, []byte(text), 0o644); err != nil {
			c.Fatal(err)
		}
	}
}

// keepQuorum lets time pass, and checks that a, b and c have quorum throughout.
func (c *followers) keepQuorum(d time.Duration) {
	c.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		for _, name := range []string{"a", "b", "c"} {
			if !c.nodes[name].InMajority() {
				c.Fatalf("%s has no quorum, with %v", name, c.nodes[name].VoterList())
			}
		}
	}
}

func (c *followers) allHave(want string) {
	c.Helper()
	for name, f := range c.nodes {
		if got := strings.Join(f.VoterList().Names, ""); got != want || !f.InMajority() {
			c.Fatalf("%s has the voters %s and quorum %v, want %s\n%s", name, got, f.InMajority(), want, &f.log)
		}
	}
}

func (c *followers) logs(name, want string, times int) {
	c.Helper()
	if log := c.nodes[name].log.String(); strings.Count(log, want) != times {
		c.Errorf("%s does not log %q %d times:\n%s", name, want, times, log)
	}
}

func TestVotersGrowAndShrinkWithTheFile(t *testing.T) {
	withFollowers(t, func(c *followers) {
		c.start(three, "d", "e")
		c.write(five, "a", "b", "c", "d", "e") // so the agents compete
		c.keepQuorum(10 * time.Second)
		c.allHave("abcde")
		c.network.Split([]string{"a", "d", "e"}, []string{"b", "c"})
		time.Sleep(20 * time.Second)
		if !c.nodes["a"].InMajority() || c.nodes["b"].InMajority() {
			c.Error("the new voters do not count")
		}
		c.network.Split()
		time.Sleep(20 * time.Second)
		c.write(three, "a", "b", "c", "d", "e")
		c.keepQuorum(10 * time.Second)
		c.allHave("abc")
		c.logs("d", "voters file applied", 2)
	})
}

// Kubernetes updates a ConfigMap in each pod at another time.
func TestAnOldCopyOfTheFileUndoesNothing(t *testing.T) {
	withFollowers(t, func(c *followers) {
		c.start(three, "d", "e")
		for _, name := range []string{"d", "a", "e"} {
			c.write(five, name)
			c.keepQuorum(10 * time.Second)
			c.allHave("abcde")
		}
		c.nodes["b"].hangup <- syscall.SIGHUP // unless it is asked to
		c.keepQuorum(10 * time.Second)
		c.allHave("abc")
		c.logs("b", `level=INFO msg="voters file applied" voters="[a b c]" previous="[a b c d e]" signal=SIGHUP`, 1)
		c.nodes["b"].hangup <- syscall.SIGHUP
		c.keepQuorum(time.Second)
		c.logs("b", `msg="voters file applied" voters="[a b c]" signal=SIGHUP`, 1)
	})
}

// Such files load as they are written, so that one file means one list in a mixed cluster.
func TestMisspelledVotersAreExplained(t *testing.T) {
	for text, want := range map[string]string{
		`["a,b,c"]`: `\"a,b,c\" is one name with a comma`, `["a b c"]`: "is one name with spaces",
		`["a", " b", "c"]`: `\" b\" begins or ends with a space`, `["A", "B", "C"]`: `the member \"b\" only in case`,
		`["a", "b", "c.example.com"]`: "only in its domain", "[\"a\", \"b\", \"Z\xfcrich\"]": "save the file as UTF-8",
		`["a", "b", "Zu\u0308rich"]`: "combining accent",
	} {
		synctest.Test(t, func(t *testing.T) { // at the start
			c := &followers{T: t, nodes: map[string]*follower{}}
			c.start(text, "a", "b", "c")
			c.logs("a", want, 1)
			time.Sleep(time.Minute)
			c.logs("a", want, 1)
		})
		withFollowers(t, func(c *followers) { // in a change
			c.write(text, "a")
			c.keepQuorum(5 * time.Second)
			c.allHave("abc")
			c.logs("a", want, 1)
		})
	}
}

func TestValidNamesAreNoMisspellings(t *testing.T) {
	for _, voter := range []string{"a", "A", " b", "x,y", "c", "db 1", "node-10", "10.0.0.11"} {
		if cause := misspelling(voter, []string{"a", "A", " b", "x,y", "db", "node-1", "10.0.0.1"}); cause != "" {
			t.Errorf("%q %s", voter, cause)
		}
	}
}

// One kubectl apply may change the file and add the pods, which then start with the new list.
func TestTheChangeWaitsForTheAddedVoters(t *testing.T) {
	withFollowers(t, func(c *followers) {
		c.write(five, "a", "b", "c")
		c.keepQuorum(10 * time.Second)
		c.allHave("abc")
		c.logs("a", "the added voters [d e] are not live members", 1)
		c.start(five, "d", "e")
		c.keepQuorum(10 * time.Second)
		c.allHave("abcde")
	})
}

func TestAVoterThatWasPartitionedCatchesUp(t *testing.T) {
	withFollowers(t, func(c *followers) {
		c.start(three, "d", "e")
		c.network.Split([]string{"a", "b", "d", "e"}, []string{"c"})
		c.write(five, "a", "b", "c", "d", "e")
		time.Sleep(40 * time.Second)
		if !c.nodes["a"].InMajority() || len(c.nodes["a"].VoterList().Names) != 5 || c.nodes["c"].InMajority() {
			c.Errorf("a has %v, and c has %v", c.nodes["a"].VoterList(), c.nodes["c"].VoterList())
		}
		c.network.Split()
		time.Sleep(30 * time.Second)
		c.allHave("abcde")
	})
}

func TestABadVotersFileChangesNothing(t *testing.T) {
	withFollowers(t, func(c *followers) {
		c.start(three, "d", "e")
		for _, text := range []string{`["a", "b", "c", "d"`, `[]`, `["a", "b", "c", "d", "ee"]`} {
			c.write(text, "a")
			c.keepQuorum(5 * time.Second)
			c.allHave("abc")
		}
		_ = os.Remove(c.nodes["a"].file)
		c.keepQuorum(5 * time.Second)
		c.logs("a", "level=ERROR msg=\"cannot read the voters file; keeping the current voters", 3)
		c.logs("a", "[ee] are not live members", 1)
		c.write(five, "a")
		c.keepQuorum(5 * time.Second)
		c.allHave("abcde")
	})
}

func TestVotersFilesAreParsedStrictly(t *testing.T) {
	if got, err := parseVoters([]byte("\ufeff[\r\n  \"b\",\r\n  \"a\"\r\n]\r\n")); err != nil || !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("got %q, %v", got, err)
	}
	for end := range len(five) {
		if got, err := parseVoters([]byte(five[:end])); err == nil || !strings.Contains(err.Error(), "unexpected end") {
			t.Errorf("the half-written %s gives %q, %v", five[:end], got, err)
		}
	}
	for text, want := range map[string]string{
		"a\nb\nc\n": "at byte 1; want a JSON array", `{"voters": ["a"]}`: "want a JSON array", `[1]`: "want a JSON array",
		`["a"] ["b"]`: "after top-level value", `null`: "no voters", `["a", null]`: "empty", `["a", "b", "a"]`: `"a" is listed twice`,
		`["a\n"]`: "unprintable", fmt.Sprintf("[%q]", strings.Repeat("x", 256)): "the limit is 255",
	} {
		if got, err := parseVoters([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q gives %q, %v; want the error %q", text, got, err, want)
		}
	}
}

func TestVotersFilesAsPeopleSaveThem(t *testing.T) {
	const text = "[\"Zürich\", \"a\", \"🐟\"]\r\n"
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		for _, mark := range []string{"", "\ufeff"} {
			file, _ := binary.Append(nil, order, utf16.Encode([]rune(mark+text)))
			if got, err := parseVoters(file); err != nil || !slices.Equal(got, []string{"Zürich", "a", "🐟"}) {
				t.Errorf("UTF-16, %v, mark %q: got %q, %v", order, mark, got, err)
			}
			for end := range len(file) - 4 {
				if got, err := parseVoters(file[:end]); err == nil {
					t.Errorf("the half-written %q gives %q", file[:end], got)
				}
			}
		}
	}
	for text, want := range map[string]string{
		"": "unexpected end", `["a", ]`: "character ']'", "// voters\n[\"a\"]": "character '/'", `["a"] # voters`: "character '#'",
		`['a']`: "at byte 2; want", `["a/`: "at byte 4; want", `["a",`: "at byte 5; want",
	} {
		if got, err := parseVoters([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %q, %v; want the error %q", text, got, err, want)
		}
	}
}

func TestEveryPartOfAValueIsRejectedWithAdvice(t *testing.T) {
	for _, text := range []string{`-1.5e+3`, `true`, `null`, `"\u00e9\ud83d"`, `{"a": [-1]}`, `[-1, “é”]`, "\x80\xe2\x80\x00"} {
		for start := range len(text) {
			for end := start; end <= len(text); end++ {
				if got, err := parseVoters([]byte(text[start:end])); err == nil || !strings.Contains(err.Error(), "want a JSON array") {
					t.Errorf("%q gives %q, %v", text[start:end], got, err)
				}
			}
		}
	}
}

func FuzzVotersFile(f *testing.F) {
	f.Add([]byte(five))
	f.Add([]byte("\xff\xfe[\x00\"\x00a\x00\"\x00]\x00"))
	f.Fuzz(func(t *testing.T, text []byte) {
		voters, err := parseVoters(text)
		if err != nil {
			return
		}
		text, _ = json.Marshal(voters)
		if again, err := parseVoters(text); err != nil || !slices.Equal(again, voters) {
			t.Errorf("%q becomes %q, %v", voters, again, err)
		}
	})
}

func TestAnAgentDoesNotStartWithBadFlagsOrVoters(t *testing.T) {
	dir := t.TempDir()
	half := filepath.Join(dir, "half")
	if err := os.WriteFile(half, []byte(`["a", "b`), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"-voters-file", half}, exitFailed, "voters file " + half + ": unexpected end"},
		{[]string{"-voters-file", dir}, exitFailed, "is not a regular file"},
		{[]string{"-voters-file", half + "2"}, exitFailed, "voters file " + half + "2: "},
		{[]string{"-voters-file", half, "-voters", "a"}, exitUsage, "either -voters or -voters-file"},
		{[]string{"-dashboard"}, exitUsage, "-dashboard needs -metrics"},
	} {
		code, out, errs := runs(t, append([]string{"agent", "-listen", "127.0.0.1:0"}, test.args...)...)
		if code != test.code || out != "" || !strings.Contains(errs, test.want) {
			t.Errorf("%q exits with %d: %s%s", test.args, code, out, errs)
		}
	}
}
