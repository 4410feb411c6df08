package engine

import (
	"slices"
	"testing"

	"github.com/nekton-go/nekton/internal/encoding/fields"
)

// The names of a request to forget and the reasons of its response have one format. What was accepted means the same when encoded again.
func FuzzForgetRequest(f *testing.F) {
	f.Add([]byte("\x05web-1\x00\x01b"))
	f.Add([]byte("\x05web"))
	f.Add(make([]byte, MaxForgotten+1))
	f.Fuzz(func(t *testing.T, body []byte) {
		names, ok := parseTexts(body)
		if len(names) > MaxForgotten {
			t.Fatalf("it has read %d names", len(names))
		}
		if !ok {
			return
		}
		var encoded []byte
		for _, name := range names {
			encoded = fields.Append(encoded, name)
		}
		if again, ok := parseTexts(encoded); !ok || !slices.Equal(again, names) || len(encoded) > len(body) {
			t.Errorf("%q became %q", names, again)
		}
	})
}
