package inspect

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/node/entries"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/transport"
)

// loneInspector returns the inspector of a node on a network in memory, whose answers describe completes.
func loneInspector(t *testing.T, describe func(*report.Answer, report.Question)) *Inspector {
	carrier, err := transport.NewNetwork().Listen("10.0.0.1:7946")
	if err != nil {
		t.Fatal(err)
	}
	n, err := node.New(node.Config{Name: "a", Protocol: swim.Config{ProbeInterval: time.Second}})
	if err != nil {
		t.Fatal(err)
	}
	var in *Inspector
	in = New(func(q report.Question) report.Answer {
		a := in.Report(q)
		describe(&a, q)
		return a
	})
	e := engine.New(n, engine.Config{
		Transport: carrier, Advertise: carrier.LocalAddr(), Layer: seal.V2(nil), Wire: wirev2.New(""), Logger: slog.Default(),
		Follow: func(time.Duration, *node.Node, []node.Event) {}, Inspector: in,
	})
	t.Cleanup(func() { _ = e.Close(false) })
	return in
}

func TestAHealthProbeDoesNotWaitForAQuery(t *testing.T) {
	building, release := make(chan struct{}), make(chan struct{})
	var calls atomic.Int32
	in := loneInspector(t, func(*report.Answer, report.Question) {
		if calls.Add(1) == 1 {
			close(building)
			<-release
		}
	})
	q, done := report.Question{Summary: true, NoValues: true}, make(chan error, 2)
	go func() { _, err := in.answerState(context.Background(), q, false); done <- err }()
	<-building
	go func() { _, err := in.Answer(context.Background(), q); done <- err }()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		t.Error("the probe waits for the query")
	}
	close(release)
	<-done
}

func TestRepeatedQueriesShareOneAnswer(t *testing.T) {
	built, began := 0, time.Now()
	in := loneInspector(t, func(*report.Answer, report.Question) { built++ })
	for range 50 {
		if _, err := in.answerState(context.Background(), report.Question{Try: true}, false); err != nil {
			t.Fatal(err)
		}
	}
	if most := 1 + 2*int(time.Since(began)/answerLifetime); built > most {
		t.Errorf("built %d answers, want at most %d", built, most)
	}
}

func TestMembersShareTheValueBudget(t *testing.T) {
	a, decoded := report.Answer{Members: make([]report.Member, 100)}, 0
	text := strings.Repeat("x", 1000)
	AddValues(&a, func(string) iter.Seq2[string, Value] {
		return func(yield func(string, Value) bool) {
			for i := 0; yield(fmt.Sprint(i), Value{len(text), func() any { decoded++; return text }}); i++ {
			}
		}
	})
	for _, m := range a.Members {
		if len(m.Values) < 30 {
			t.Fatalf("a member has only %d values", len(m.Values))
		}
	}
	if !a.Truncated || decoded*len(text) > valueBudget {
		t.Errorf("truncated: %v; %d values were decoded", a.Truncated, decoded)
	}
}

func TestAnAnswerThatCannotFitBecomesASummary(t *testing.T) {
	in := loneInspector(t, func(a *report.Answer, q report.Question) {
		if !q.Summary {
			a.Voters = make([]string, maxAnswerList+1)
		}
	})
	if a, err := in.Answer(context.Background(), report.Question{}); err != nil || !a.Truncated || !a.Summary {
		t.Errorf("truncated: %v, summary: %v, %v", a.Truncated, a.Summary, err)
	}
}

func TestTheSizeOfAnAnswerIsCheckedBeforeDecoding(t *testing.T) {
	list := func(entry string, n int) string { return "[" + strings.Repeat(entry+",", n-1) + entry + "]" }
	const failed = `{"name":"a","why":{"accusers":["b","c","d"],"waited":1,"others":true,"told":true}}`
	for _, c := range []struct {
		name, text string
		fits       bool
	}{
		{"the largest cluster", `{"members":` + list(failed, maxAnswerList) + `}`, true},
		{"one member more", `{"members":` + list("{}", maxAnswerList+1) + `}`, false},
		{"entries of the wrong type", `{"changes":` + list("0", maxAnswerList+1) + `}`, false},
		{"after an escaped quote", `{"name":"\\\"[","members":` + list("{}", maxAnswerList+1) + `}`, false},
		{"commas in a string", `{"voters":["` + list("{}", maxAnswerList+1) + `"]}`, true},
		{"many small maps in a value", `{"members":[{"values":{"k":` + list("{}", 100_000) + `}}]}`, false},
	} {
		if err := checkAnswerSize([]byte(c.text)); (err == nil) != c.fits {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

// A query survives encoding, and the size check of an answer counts every list entry and map that decoding makes.
func FuzzQueryAndAnswer(f *testing.F) {
	f.Add([]byte(`{"summary":true,"of":"b"}`))
	f.Add([]byte(`{"name":"a","settings":{"k":"v"},"members":[{"addr":"10.0.0.1:1","why":{"accusers":["b"]},"values":{"k":[{},1,"\""]}}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, state := range [][]byte{text, entries.Append(nil, entries.Question, text)} {
			if q, ok := queryIn(&swim.Frame{Kind: swim.FramePing, State: state}); ok {
				if again, _ := queryIn(&swim.Frame{Kind: swim.FramePing, State: appendQuery(nil, q)}); again != q || q.Referred {
					t.Errorf("%+v became %+v", q, again)
				}
			}
		}
		a, err := answerIn(entries.Append(nil, entries.Answer, text))
		if errors.Is(err, report.ErrSilent) {
			t.Fatal("the entry was not found")
		}
		if err != nil {
			return
		}
		longest, weight := measureJSON(text, 0)
		if n := max(len(a.Members), len(a.Changes), len(a.Voters), len(a.Unmet), len(a.Refused)); n > max(longest, 1) {
			t.Errorf("a list has %d entries, but the scan counted %d", n, longest)
		}
		for _, m := range a.Members {
			weight -= objectWeight * countMaps(m.Values)
		}
		if weight < 0 {
			t.Errorf("the scan missed %d bytes of maps", -weight)
		}
	})
}

func countMaps(value any) (n int) {
	switch v := value.(type) {
	case map[string]any:
		for _, element := range v {
			n += countMaps(element)
		}
		if v != nil {
			n++
		}
	case []any:
		for _, element := range v {
			n += countMaps(element)
		}
	}
	return n
}
