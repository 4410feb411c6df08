package status_test

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"unicode"

	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
)

// A pair answers the first query with one answer, and all others with another.
type pair [2]report.Answer

func (p *pair) Inspect(_ context.Context, address string, q report.Question) (report.Answer, error) {
	if address == "" && q.Of == "" {
		return p[0], nil
	}
	return p[1], nil
}

// Whatever nodes answer, every route returns valid JSON without markup or control characters.
func FuzzAnswers(f *testing.F) {
	f.Add(`{"name":"a","voters":["a","b"],"members":[{"name":"b","state":"failed","path":"nothing"}],"changes":[{"member":"<i>"}]}`,
		`{"name":"b","voters":["b"],"majority":true,"members":[{"name":"a","state":"failed"},{"name":"b","values":{"<":"\u009b"}}]}`)
	f.Fuzz(func(t *testing.T, first, other string) {
		var p pair
		if json.Unmarshal([]byte(first), &p[0]) != nil || json.Unmarshal([]byte(other), &p[1]) != nil {
			return
		}
		h := status.Handler(&p)
		for _, path := range []string{"/cluster.json", "/report.json", "/member.json?name=" + url.QueryEscape(p[1].Name)} {
			w := get(h, path, "localhost")
			body := strings.TrimSuffix(w.Body.String(), "\n")
			if w.Code == http.StatusOK && (!json.Valid(w.Body.Bytes()) || strings.ContainsAny(body, "<>")) ||
				strings.ContainsFunc(body, func(r rune) bool { return !unicode.IsPrint(r) }) {
				t.Errorf("%s: %d %q", path, w.Code, body)
			}
		}
	})
}

// A Host header that a browser sends for a DNS name is accepted only for localhost and the configured name.
func FuzzHostHeader(f *testing.F) {
	for _, name := range []string{"localhost", "Status.Example.", "10.0.0.7", "10.0.0.7.example", "localhost.example", "1.2.3.4.5"} {
		f.Add(name, true)
	}
	h := status.Handler(healthy("a"), "status.example")
	f.Fuzz(func(t *testing.T, name string, withPort bool) {
		host := name
		if withPort {
			host += ":8080"
		}
		accepted := get(h, "/page.css", host).Code == http.StatusOK
		if strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII || strings.ContainsRune("[]:", r) }) {
			return // not a DNS name
		}
		name = strings.ToLower(strings.TrimSuffix(name, "."))
		_, err := netip.ParseAddr(name)
		if want := err == nil || name == "" || name == "localhost" || name == "status.example"; accepted != want {
			t.Errorf("%q is accepted: %v", host, accepted)
		}
	})
}
