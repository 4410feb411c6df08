package logs

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"
)

func TestWhatOthersWriteStaysText(t *testing.T) {
	for text, want := range map[string][2]string{ // as a word, and as a sentence
		"web-1":             {"web-1", "web-1"},
		"Zürich/東京":         {"Zürich/東京", "Zürich/東京"},
		"":                  {`""`, `""`},
		"db-1 failed":       {`"db-1 failed"`, "db-1 failed"},
		"1 role=leader":     {`"1 role=leader"`, "1 role=leader"},
		"\x1b[2J":           {`"\x1b[2J"`, `"\x1b[2J"`},
		"a\nb":              {`"a\nb"`, `"a\nb"`},
		"\x9b2J":            {`"\x9b2J"`, `"\x9b2J"`},
		"x\u202eevil":       {`"x\u202eevil"`, `"x\u202eevil"`},
		"a\u2028b":          {`"a\u2028b"`, `"a\u2028b"`},
		"no\u00a0break":     {`"no\u00a0break"`, `"no\u00a0break"`},
		`say "x"`:           {`"say \"x\""`, `say "x"`},
		"two\xffbytes":      {`"two\xffbytes"`, `"two\xffbytes"`},
		"\u00adsoft hyphen": {`"\u00adsoft hyphen"`, `"\u00adsoft hyphen"`},
	} {
		if word, sentence := Word(text), Sentence(text); word != want[0] || sentence != want[1] {
			t.Errorf("%q: %s, %s; want %s, %s", text, word, sentence, want[0], want[1])
		}
	}
	long := strings.Repeat("é", 5<<20)
	if got := Sentence("a" + long); len(got) > maxText+50 || !strings.HasSuffix(got, "é… (10485761 bytes)") {
		t.Errorf("%d bytes end with %q", len(got), got[len(got)-30:])
	}
}

// A log blocks. What is written to it meanwhile waits for it, and takes no memory without end.
func TestALogThatBlocksGetsTheRestLater(t *testing.T) {
	var text bytes.Buffer
	var blocked sync.Mutex
	blocked.Lock()
	var q Queue
	log := q.Before(slog.New(slog.NewTextHandler(writer(func(b []byte) {
		blocked.Lock()
		defer blocked.Unlock()
		text.Write(b)
	}), nil))).With("node", "a")
	for i := range 1000 {
		log.Warn("line", "number", i)
		log.Debug("nobody wants this")
	}
	q.Flush(time.Millisecond)
	blocked.Unlock()
	q.Flush(time.Minute)
	log.Warn("line", "number", "last")
	q.Flush(time.Minute)
	lines := strings.Split(strings.TrimSpace(text.String()), "\n")
	missing := 1000 - (len(lines) - 2)
	if n := len(lines); n < maxWaiting || n > maxWaiting+4 || !strings.Contains(lines[n-1], "node=a number=last") ||
		!strings.Contains(lines[n-2], fmt.Sprintf("dropped log records while the logger was blocked\" node=a lines=%d", missing)) {
		t.Errorf("%d lines, and the last are %q", n, lines[max(0, n-3):])
	}
}

type writer func([]byte)

func (w writer) Write(b []byte) (int, error) { w(b); return len(b), nil }
