package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/lab"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// ask sends a request to the page at 127.0.0.1:7901.
func ask(method, path, body, host, kind string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Host = host
	r.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	labHandler("127.0.0.1:7901").ServeHTTP(w, r)
	return w
}

func TestTheLabServesItsPageAndPlaysStories(t *testing.T) {
	const host, js = "127.0.0.1:7901", "application/json"
	for path, want := range map[string]string{"/": "<!doctype html>", "/drawing/ring.js": "class Ring", "/texts": `"refutation"`} {
		if w := ask("GET", path, "", host, ""); w.Code != http.StatusOK || !bytes.Contains(w.Body.Bytes(), []byte(want)) {
			t.Errorf("%s: %d, and %q is missing in %.200s", path, w.Code, want, w.Body)
		}
	}
	w := ask("POST", "/play", `{"lines": ["start a,b", "wait 5s", "kill b"], "until": 10000000000}`, host, js)
	var answer lab.Answer
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || answer.Now != 1e10 ||
		!strings.Contains(w.Body.String(), `"of":"b","state":"dead"`) {
		t.Errorf("%v: %.300s", err, w.Body)
	}
	if w := ask("POST", "/play", `start a`, host, js); w.Code != http.StatusBadRequest {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

// Pages of other sites may lead a browser here, under a name of their own or by a form.
func TestTheLabIsForItsOwnPageAlone(t *testing.T) {
	for _, test := range []struct {
		host, kind string
		want       int
	}{
		{"localhost:7901", "application/json", http.StatusOK},
		{"lab.example:7901", "application/json", http.StatusMisdirectedRequest},
		{"127.0.0.1:7901", "text/plain", http.StatusUnsupportedMediaType},
	} {
		if w := ask("POST", "/play", `{}`, test.host, test.kind); w.Code != test.want {
			t.Errorf("%s, %s: %d %s", test.host, test.kind, w.Code, w.Body)
		}
	}
}

// The address leads to what the command line says, and the command ends when it is told to.
func TestTheLabBeginsWithAStory(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on the real clock")
	}
	for story, args := range map[string][]string{
		"/ until":                      nil,
		"/#crash until":                {"crash"},
		"/#start+a,b;split+a+from+b; ": {"start a,b", "split a from b", ""},
		"/#start+a%2Bb;wait+1s until":  {"start a+b", "wait 1s"}, // a plus is a space there
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		var out, errs testkit.Log
		code := run(ctx, append([]string{"lab", "-listen", "127.0.0.1:0"}, args...), &out, &errs)
		if code != exitOK || !strings.Contains(out.String(), story) {
			t.Errorf("exits with %d: %s%s; want %s", code, &out, &errs, story)
		}
	}
}
