package main

import (
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

func TestMembersPrintsIntegersExactly(t *testing.T) {
	for want, value := range map[string]any{
		"v=1798246280153\n": int64(1798246280153), "v=1798246280153000001\n": int64(1798246280153000001), "v=-1000000\n": -1000000,
		"v=18446744073709551615\n": uint64(math.MaxUint64), "v=0.25\n": 0.25, "v=[map[n:2000000]]\n": []map[string]int{{"n": 2000000}},
	} {
		node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Values: map[string]any{"v": value}, Logger: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Kill()
		at := node.Report().Addr.String()
		if _, out, errs := runs(t, "members", at); !strings.Contains(out, want) {
			t.Errorf("want %q in\n%s%s", want, out, errs)
		}
		digits, _ := json.Marshal(value)
		if _, out, _ := runs(t, "members", at, "-json"); !strings.Contains(strings.Join(strings.Fields(out), ""), `"v":`+string(digits)) {
			t.Errorf("want %s in\n%s", digits, out)
		}
	}
}

func TestMembersTruncatesOnlyMetadata(t *testing.T) {
	why := &report.Why{Accusers: []string{"payments-1", "payments-2"}, Refused: true, Waited: 1e8, Others: true, Health: 3}
	long := strings.Repeat("x", 60)
	var out strings.Builder
	err := printMembers(&out, &report.Answer{Name: "a", Members: []report.Member{
		{Name: "a", State: report.Alive, Check: "disk full", Values: map[string]any{"a": long, "b": 1, "nekton/": 1, "token": 123456789, "z": 1}},
		{Name: "b", State: report.Failed, Why: why},
	}})
	for _, want := range []string{
		"METADATA", "REASON\n", "a=" + long + " b=1 (+2 more)  health check failing: disk full\n",
		"no ack received by payments-1,payments-2; connection refused; not refuted within 100 ms; " +
			"other members were suspect at the same time; a was missing acks itself (local health score 3)\n",
	} {
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%v; want %q in\n%s", err, want, &out)
		}
	}
}

func TestKeyErrorsNameTheFileOnce(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{"empty": "", "invalid": "rubbish!\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"empty", "invalid", "missing", "."} {
		file := filepath.Join(dir, name)
		for _, args := range [][]string{
			{"agent", "-listen", "127.0.0.1:0", "-keys", file}, {"doctor", "127.0.0.1:1", "-keys", file}, {"keys", file},
		} {
			code, _, errs := runs(t, args...)
			cause, ok := strings.CutPrefix(errs, "nekton "+args[0]+": key file "+file+": ")
			if code != exitFailed || !ok || strings.Contains(cause, "nekton:") || strings.Contains(cause, "keys:") || strings.Contains(cause, dir) {
				t.Errorf("%q: status %d: %s", args, code, errs)
			}
		}
	}
}

func TestDoctorPrintsJSON(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel() // it waits for the second round of queries
	for _, test := range []struct {
		voters []string
		code   int
		want   string
	}{
		{nil, exitOK, `{"healthy":true,"findings":[],"nodes":[{"name":"a","addr":"ADDR","responded":true}]}`},
		{[]string{"a", "b"}, exitFailed, `{"healthy":false,"findings":[{"members":["b"],"what":"Quorumlostona:`},
		{[]string{"a"}, exitOK, `"note":true,"kind":"quorumatrisk"}],"nodes":[{"name":"a","addr":"ADDR","responded":true,"quorum":true}]}`},
	} {
		node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", Voters: test.voters, Logger: quiet()})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Kill()
		at := node.Report().Addr.String()
		code, out, errs := runs(t, "doctor", at, "-json")
		want := strings.ReplaceAll(test.want, "ADDR", at)
		if code != test.code || !json.Valid([]byte(out)) || !strings.Contains(strings.Join(strings.Fields(out), ""), want) {
			t.Errorf("status %d, want %d and %s in\n%s%s", code, test.code, want, out, errs)
		}
	}
}

func TestWhyPrintsJSON(t *testing.T) {
	at := mockNode(t, `{"name":"m","time":"2026-01-01T00:00:00Z",
		"joined":true,"members":[{"name":"m","state":"alive"},{"name":"x","state":"left"}],
		"changes":[{"member":"x","what":"failed","why":{"accusers":["m"],"health":2}}]}`)
	var got struct {
		Name             string
		Known, Responded bool
		States           map[string][]string
		History          []struct {
			What, Observer string
			By             []string
			Why            struct{ Health int }
		}
	}
	code, out, errs := runs(t, "why", at, "x", "-json")
	if code != exitOK || json.Unmarshal([]byte(out), &got) != nil || got.Name != "x" || !got.Known || got.Responded ||
		!slices.Equal(got.States["left"], []string{"m"}) || len(got.History) != 1 || got.History[0].What != "failed" ||
		got.History[0].Observer != "m" || got.History[0].Why.Health != 2 || len(got.History[0].By) != 1 {
		t.Errorf("status %d:\n%s%s", code, out, errs)
	}
	const unknown = `{"name":"y","known":false,"responded":false,"states":{},"findings":[],"history":[]}`
	if code, out, errs = runs(t, "why", at, "y", "-json"); code != exitOK || strings.Join(strings.Fields(out), "") != unknown {
		t.Errorf("status %d:\n%s%s", code, out, errs)
	}
}
