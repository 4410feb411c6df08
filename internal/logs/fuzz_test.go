package logs

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// Whatever a peer writes, each form in which it is shown is printable, and the JSON form keeps its value.
func FuzzPeerText(f *testing.F) {
	for _, seed := range []string{"", "web-1", "a b", "\x1b[2J\n", "\u009b2J\u202e\x7f", "\U000e0001", "\xff", strings.Repeat("é", 600)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		plain, _ := json.Marshal(text)
		escaped := EscapeJSON(plain)
		for _, shown := range []string{Word(text), Sentence(text), string(escaped)} {
			if shown == "" || !utf8.ValidString(shown) || strings.ContainsFunc(shown, func(r rune) bool { return !unicode.IsPrint(r) }) {
				t.Errorf("%q is shown as %q", text, shown)
			}
		}
		var want, got string
		if json.Unmarshal(plain, &want) != nil || json.Unmarshal(escaped, &got) != nil || got != want {
			t.Errorf("%s became %s", plain, escaped)
		}
	})
}
