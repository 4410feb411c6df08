package status_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/status"
)

func TestOtherHostsGetOnlyTheProbes(t *testing.T) {
	const local, remote = "127.0.0.1:40000", "10.0.0.9:40000"
	for _, test := range []struct {
		name           string
		published      []string
		client, server string
		host, header   string
		want           int
	}{
		{"this host", nil, local, "127.0.0.1:80", "localhost", "", http.StatusOK},
		{"this host over IPv6", nil, "[::1]:40000", "[::1]:80", "[::1]", "", http.StatusOK},
		{"another host", nil, remote, "10.0.0.1:80", "10.0.0.1", "", http.StatusForbidden},
		{"another host that says localhost", nil, remote, "10.0.0.1:80", "localhost", "", http.StatusForbidden},
		{"a sidecar", nil, "127.0.0.6:40000", "10.0.0.1:80", "10.0.0.1", "", http.StatusForbidden},
		{"a local proxy", nil, local, "127.0.0.1:80", "localhost", "X-Forwarded-For", http.StatusForbidden},
		{"an unset variable", []string{""}, remote, "10.0.0.1:80", "", "", http.StatusForbidden},
		{"the published name", []string{"Status.example:80"}, remote, "10.0.0.1:80", "status.example", "Via", http.StatusOK},
		{"the published address", []string{"10.0.0.1"}, remote, "10.0.0.1:80", "10.0.0.1:80", "", http.StatusOK},
		{"an address that is not published", []string{"status.example"}, remote, "10.0.0.1:80", "10.0.0.1", "", http.StatusForbidden},
		{"all addresses are published", []string{"0.0.0.0"}, remote, "10.0.0.1:80", "localhost:8081", "", http.StatusOK},
		{"but no names", []string{"0.0.0.0"}, remote, "10.0.0.1:80", "other.example", "", http.StatusMisdirectedRequest},
	} {
		h := status.Handler(healthy("a"), test.published...)
		server := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(test.server))
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, server)
		for path, want := range map[string]int{
			"/": test.want, "/report.json": test.want, "/cluster.json": test.want, "/member.json?name=a": test.want,
			"/live/report.json": test.want, "/live": http.StatusOK, "/live/": http.StatusOK,
		} {
			r := httptest.NewRequestWithContext(ctx, "GET", path, nil)
			r.RemoteAddr, r.Host = test.client, test.host
			if test.header != "" {
				r.Header.Set(test.header, "10.0.0.9")
			}
			w := httptest.NewRecorder()
			if h.ServeHTTP(w, r); w.Code != want {
				t.Errorf("%s: %s returns %d, want %d", test.name, path, w.Code, want)
			}
		}
	}
}

func TestAProbeWithATrailingSlashIsTheSameProbe(t *testing.T) {
	h := status.Handler(nekton.Config{}) // which reaches no node
	for _, path := range []string{"/cluster/live", "/cluster/ready", "/cluster/serving"} {
		for _, end := range []string{"", "/", "//", "/?strict"} {
			if w := get(h, path+end, "localhost"); w.Code != http.StatusServiceUnavailable {
				t.Errorf("%s returns %d", path+end, w.Code)
			}
		}
	}
}
