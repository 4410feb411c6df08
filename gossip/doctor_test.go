package gossip_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/types"
)

// doctor returns the quorum and the findings of two rounds of queries. No remedy may name what only package nekton has.
func (s *sites) doctor(from report.Source) string {
	s.Helper()
	var rounds [2]*report.Cluster
	for i := range rounds {
		time.Sleep(4 * time.Second)
		var err error
		rounds[i], err = report.AskAll(s.Context(), from)
		s.must(err)
	}
	text := rounds[1].Quorum()
	for _, f := range rounds[1].Findings(rounds[0]) {
		text += fmt.Sprintf("\n%s: %s → %s", map[bool]string{true: "note", false: "problem"}[f.Note], f.What, f.Do)
	}
	s.expect(text, "!Voters")
	return text
}

func TestDoctorKnowsDomains(t *testing.T) {
	testkit.SkipIfShort(t)
	deactivate := func(s *sites) { s.activate("ex", fiveNodes()...) }
	for _, c := range []struct {
		name    string
		happens func(s *sites)
		want    []string
	}{
		{"all is well", func(*sites) {}, []string{"(5 of 5 voters)", "!problem", "!note"}},
		{"opposite maps", func(s *sites) { s.activate("w", "w1", "w2"); s.activate("ex", "e1", "e2", "x1") },
			[]string{"problem: Active maps differ: the active map is {w} on w1", "{e,x} on e1,e2,x1", "and w1,w2 (2 of 2", "!is inactive"}},
		{"one map lists the inactive domain", func(s *sites) {
			deactivate(s)
			s.active["w"] = types.CLUSTER_DOMAIN_STATE_INACTIVE
			s.must(s.nodes["e2"].UpdateClusterDomainsActiveMap(s.active))
		}, []string{"(3 of 3 voters)", "note: Domain w is inactive", "!problem"}},
		{"nodes wait for their domain", func(s *sites) { deactivate(s); s.crash("w1", "w2"); s.start("w1", "w2") },
			[]string{"without open sockets: w1,w2", "!problem"}},
		{"a mistyped map", func(s *sites) { s.activate("E", fiveNodes()...) }, []string{"problem: Quorum lost", "is {E}"}},
		{"a site is lost", func(s *sites) { s.crash("w1", "w2") }, []string{"One more failure", "UpdateClusterDomainsActiveMap"}},
		{"two sites are cut off", func(s *sites) { s.Split([]string{"e1", "e2"}) },
			[]string{"2 of 5 voters available, 3 needed", "UpdateClusterDomainsActiveMap only once"}},
		{"another provider", func(s *sites) { s.crash("x1"); s.provider = types.QUORUM_PROVIDER_NOOP; s.start("x1") },
			[]string{"problem: Configuration mismatch: the quorum provider is QUORUM_PROVIDER_NOOP on x1", "!Active maps"}},
		{"other quorum members", func(s *sites) { delete(s.cluster, "x1"); s.nodes["w2"].UpdateCluster(s.cluster) },
			[]string{"quorum members is e1,e2,w1,w2 on w2", "call UpdateCluster ", "!assignment"}},
		{"a node in another domain", func(s *sites) { s.nodes["w2"].UpdateSelfClusterDomain("e") }, []string{"e{e1,e2,w2}"}},
		{"no votes are needed", func(s *sites) {
			s.crash(fiveNodes()...)
			s.provider = types.QUORUM_PROVIDER_NOOP
			s.start("e1", "e2", "x1")
		}, []string{"!problem", "!note"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			playSites(t, func(s *sites) {
				s.start(fiveNodes()...)
				c.happens(s)
				time.Sleep(3 * time.Minute)
				s.expect(s.doctor(s.nodes["e1"]), c.want...)
			})
		})
	}
}

func fetch(h http.Handler, path string) string {
	time.Sleep(3 * time.Second) // answers are cached
	w := httptest.NewRecorder()
	r := httptest.NewRequest("GET", "http://127.0.0.1"+path, nil)
	r.RemoteAddr = "127.0.0.1:40000"
	h.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, " ", w.Body)
}

func TestTheDashboardAndTheProbesKnowDomains(t *testing.T) {
	playSites(t, func(s *sites) {
		s.activate("ex")
		s.expect(fetch(status.Handler(s.launch("e1")), "/ready"), "503")
		s.start(fiveNodes()[1:]...)
		east, west := status.Handler(s.nodes["e1"]), status.Handler(s.nodes["w1"])
		s.expect(fetch(east, "/ready"), "200")
		fetch(east, "/cluster.json")
		s.expect(fetch(east, "/cluster.json"), "A domain is inactive", `"total":3,"available":3,"needed":2`, `"domain":"w"`)
		s.expect(fetch(west, "/live"), "200")
		s.expect(fetch(west, "/ready"), "503")
		s.expect(s.doctor(s.nodes["w1"]), "in no active domain", "!seeds")

		s.activate("ewx", fiveNodes()...)
		s.expect(fetch(west, "/ready"), "200")
		s.crash("w1")
		s.expect(fetch(west, "/live"), "503")
	})
}
