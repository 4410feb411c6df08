package status_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

func TestANilSourceIsUnavailable(t *testing.T) {
	for _, from := range []report.Source{nil, (*nekton.Node)(nil)} {
		if w := get(status.Handler(from), "/live", "localhost"); w.Code != http.StatusServiceUnavailable {
			t.Errorf("%#v: %d %s", from, w.Code, w.Body)
		}
	}
}

func TestJSONIsSafeInATerminal(t *testing.T) {
	w := get(status.Handler(healthy("a\u009b\u202e")), "/report.json", "localhost")
	if body := w.Body.String(); !strings.Contains(body, `a\u009b\u202e`) || strings.ContainsAny(body, "\u009b\u202e") {
		t.Errorf("got %q", body)
	}
}
