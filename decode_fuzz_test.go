package nekton

import (
	"encoding/json"
	"iter"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/report"
)

// Any bytes that a member publishes can be read into typed values without a panic, and take limited room in an answer.
func FuzzTypedAndReportedValues(f *testing.F) {
	type shard struct {
		ID    uint8
		Owner *string `msgpack:"o"`
	}
	type state struct {
		shard
		Pair     [2]shard
		Children []*state
		ByZone   map[int16][]shard
		At       time.Time
		Extra    any
	}
	for _, value := range []any{"text", state{Children: []*state{{}}, ByZone: map[int16][]shard{-1: {{ID: 255}}}, Extra: []any{1.5}}} {
		b, _ := encode(value)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		m := Member{Name: "a", values: published(map[string][]byte{"key": b, string(checkKey): b})}
		_, _ = Get[state](m, "key")
		_, _ = Get[map[string][]*shard](m, "key")
		if text, ok := stringPrefix(b); len(text) > engine.MaxShown || ok && len(b) < engine.MaxShown/2 && text != m.Problem() {
			t.Errorf("the answer has %q, and Problem returns %q", text, m.Problem())
		}
		a := report.Answer{Members: make([]report.Member, 1)}
		engine.AddValues(&a, func(string) iter.Seq2[string, engine.Value] {
			return func(yield func(string, engine.Value) bool) { yield("key", lazyValue(b)) }
		})
		const longestEscape = len(`\ufffd`)
		if text, err := json.Marshal(a.Members[0].Values["key"]); err != nil || len(text) > longestEscape*engine.MaxShown+100 {
			t.Errorf("%d bytes in the answer, %v", len(text), err)
		}
	})
}
