package shard

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/lease"
	probes "github.com/nekton-go/nekton/status"
)

func (w *world) expectProbe(name, path string, want bool) (body string) {
	w.t.Helper()
	response := httptest.NewRecorder()
	probes.Handler(w.Running()[name].Node).ServeHTTP(response, httptest.NewRequest("GET", path, nil))
	if got := response.Code == http.StatusOK; got != want {
		w.t.Errorf("%s of %s: %d %s", path, name, response.Code, response.Body)
	}
	return response.Body.String()
}

func TestAWorkerWithWrongVotersIsNotServing(t *testing.T) {
	play(t, setup{members: 4, hasAgents: true, serves: true}, func(w *world) {
		w.Start("e")
		w.Start("typo")
		time.Sleep(time.Second)
		w.expectProbe("e", "/serving", true)
		time.Sleep(2 * ttl)
		w.expectProbe("typo", "/serving", false)
		w.expectProbe("typo", "/ready", true)
		findings := w.survey("").Findings(nil)
		if len(findings) == 0 || !strings.HasPrefix(findings[0].Do, "set Config.Voters on typo to the member names {a,b,c}") {
			w.t.Errorf("the findings are %v", findings)
		}
	})
}

func TestOnlyANewWorkerThatIsNoVoterWaitsForQuorum(t *testing.T) {
	play(t, setup{members: 4, routers: "f", serves: true}, func(w *world) {
		for _, name := range []string{"a", "b", "c"} {
			w.Crash(name)
		}
		for _, name := range []string{"a", "e", "f"} {
			w.Start(name)
		}
		time.Sleep(2 * ttl)
		for name, want := range map[string]bool{"a": true, "d": true, "e": false, "f": true} {
			w.expectProbe(name, "/serving", want)
		}
		w.Start("b")
		time.Sleep(ttl)
		w.expectProbe("e", "/serving", true)
	})
}

func TestAProbeDoesNotOvertakeServe(t *testing.T) {
	play(t, setup{members: 3, routers: "typo", serves: true}, func(w *world) {
		g := w.Start("typo").group
		time.Sleep(serveExpected / 2)
		w.expectProbe("typo", "/ready", true)
		w.expectProbe("typo", "/serving", false)
		go g.Serve(w.t.Context(), idle)
		time.Sleep(ttl)
		w.expectProbe("typo", "/serving", false)
	})
}

func TestTheProbeFailsOnlyWhereNoKeyHasEverWorked(t *testing.T) {
	playWorking(t, func(w *world) {
		w.setBroken(true, "f", "g")
		w.Start("g")
		time.Sleep(2 * maxSettle)
		for range 200 { // through its exclusion and the next attempt
			w.expectProbe("g", "/serving", false)
			w.expectProbe("f", "/serving", true)
			time.Sleep(time.Second)
		}
		w.setBroken(false, "g")
		w.await("its return", 2*probation, func() bool { return !w.isExcluded("g") })
		time.Sleep(ttl)
		w.expectProbe("g", "/serving", true)
	})
}

func TestTheProbeSaysThatTheVotersLackAGroup(t *testing.T) {
	play(t, setup{members: 4, serves: true}, func(w *world) {
		joinInvoices := func(name string) *Group {
			node := w.Running()[name].Node
			return join(w.t, node, lease.New(node), Config{Name: "invoices"})
		}
		g := joinInvoices("d")
		_ = g.SetKeys(w.keys)
		go g.Serve(w.t.Context(), idle)
		time.Sleep(ttl)
		if why := w.expectProbe("d", "/serving", false); !strings.Contains(why, "too few voters have joined") {
			w.t.Errorf("the probe says %q", why)
		}
		joinInvoices("a")
		joinInvoices("b")
		time.Sleep(ttl)
		w.expectProbe("d", "/serving", true)
	})
}
