package logs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/big"
	"net/netip"
	"strings"
	"testing"
	"time"
)

// A gated handler calls its gate before it handles a record.
type gated struct {
	slog.Handler
	gate func(context.Context, slog.Record)
}

func (h gated) Handle(ctx context.Context, r slog.Record) error {
	h.gate(ctx, r)
	return h.Handler.Handle(ctx, r)
}

type counter struct{ N int }

func (c *counter) Error() string { return fmt.Sprint("attempt ", c.N) }

type lazy struct{ *counter }

func (l lazy) LogValue() slog.Value { return slog.GroupValue(slog.Any("n", []int{l.N})) }

type panics struct{ C *counter }

func (panics) MarshalText() ([]byte, error) { panic("broken") }

// A log that is written late shows what slog's own handlers write at the time of the call.
func TestValuesAreLoggedAsTheyWereAtTheCall(t *testing.T) {
	options := &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}
	for _, newHandler := range []func(io.Writer) slog.Handler{
		func(w io.Writer) slog.Handler { return slog.NewTextHandler(w, options) },
		func(w io.Writer) slog.Handler { return slog.NewJSONHandler(w, options) },
	} {
		m, s, b, c, n := map[string]int{"a": 1}, []string{"a"}, []byte("a"), &counter{1}, big.NewInt(1)
		var got, want bytes.Buffer
		var q Queue
		changed := make(chan struct{})
		late := Snapshots(q.Before(slog.New(gated{newHandler(&got), func(context.Context, slog.Record) { <-changed }})))
		for _, value := range []any{
			m, s, b, c, n, &m, lazy{c}, panics{c}, nil, (*counter)(nil), []int(nil), netip.MustParseAddr("::1"), io.EOF,
			map[string]any{"m": m, "s": [][]string{s}}, struct{ M map[string]int }{m}, struct{ m map[string]int }{m}, [1][]string{s},
			[]error{c}, slog.GroupValue(slog.Any("m", m)),
		} {
			late.Info("line", "value", value)
			slog.New(newHandler(&want)).Info("line", "value", value)
		}
		m["a"], s[0], b[0], c.N = 2, "b", 'b', 2
		n.SetInt64(2)
		close(changed)
		q.Flush(time.Minute)
		if got.String() != want.String() {
			t.Errorf("got\n%swant\n%s", &got, &want)
		}
	}
}

func TestTheHandlerGetsTheContextAndTheTypes(t *testing.T) {
	type key struct{}
	type secrets []string
	cycle := map[string]any{}
	cycle["a"], cycle["b"] = cycle, cycle
	var q Queue
	var text bytes.Buffer
	log := Snapshots(q.Before(slog.New(gated{slog.NewTextHandler(&text, nil), func(ctx context.Context, r slog.Record) {
		values := map[string]any{}
		r.Attrs(func(a slog.Attr) bool { values[a.Key] = a.Value.Any(); return true })
		err, _ := values["error"].(error)
		if _, typed := values["secrets"].(secrets); !typed || !errors.Is(err, io.EOF) || ctx.Value(key{}) != "trace" || ctx.Err() != nil {
			t.Errorf("the handler gets %#v in %v", values, ctx)
		}
	}})))
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), key{}, "trace"))
	cancel()
	log.InfoContext(ctx, "line", "secrets", secrets{"a"}, "error", fmt.Errorf("read: %w", io.EOF), "cycle", cycle)
	q.Flush(time.Minute)
	if !strings.Contains(text.String(), `error="read: EOF" cycle="!ERROR:`) {
		t.Errorf("got %s", &text)
	}
}
