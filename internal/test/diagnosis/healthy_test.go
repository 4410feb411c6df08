package diagnosis

import (
	"encoding/json"
	"maps"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/worlds"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/status"
)

// This is the invariant doctor-healthy of package chaos, in the ordinary worlds. The seventh node makes one site larger than the others.
func TestAHealthyClusterHasNoProblemInOrdinaryWorlds(t *testing.T) {
	for _, place := range worlds.All() {
		for api, isGossip := range map[string]bool{"nekton": false, "gossip": true} {
			t.Run(api+"/"+place.Name, func(t *testing.T) {
				play(t, isGossip, 7, 5, func(w *world) {
					place.Place(&w.Network, w.names...)
					worlds.KeepChanging(w.t, slices.Collect(maps.Values(w.nodes))...)
					time.Sleep(30 * time.Second)
					for _, name := range w.names[:3] {
						if found := w.doctor(w.client(name, name)); len(found) > 0 {
							w.t.Errorf("%s finds\n%s", name, describe(found))
						}
					}
				})
			})
		}
	}
}

// ProbeTimeout is 500 ms.
func TestADistantVoterIsAProblemOnlyIfItThreatensTheProbes(t *testing.T) {
	for roundTrip, isProblem := range map[time.Duration]bool{30 * ms: false, 380 * ms: false, 420 * ms: true, 650 * ms: true} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			play(t, false, 5, 5, func(w *world) {
				w.Delay(link{To: "n04"}, roundTrip/2, roundTrip/2)
				time.Sleep(3 * time.Minute)
				client := w.client("n00", "n00")
				before := w.askAll(client)
				time.Sleep(4 * time.Second)
				found := w.askAll(client).Findings(before)
				w.expectAmong(found, "high latency", "n04")
				for _, f := range found {
					if f.Note == isProblem || f.Kind != "high latency" && f.Kind != "query failed" {
						w.t.Errorf("got %+v", f)
					}
				}
				if headline := w.headline("n00"); (headline == "Healthy") == isProblem {
					w.t.Errorf("the dashboard says %q", headline)
				}
			})
		})
	}
}

// headline returns the verdict of a node's dashboard, once it has confirmed its findings.
func (w *world) headline(name string) string {
	page := status.Handler(w.nodes[name], "localhost")
	var view struct{ Headline string }
	for range 3 {
		response := httptest.NewRecorder()
		page.ServeHTTP(response, httptest.NewRequest("GET", "http://localhost/cluster.json", nil))
		if err := json.Unmarshal(response.Body.Bytes(), &view); err != nil {
			w.t.Fatal(err, response.Body)
		}
		time.Sleep(2 * time.Second)
	}
	return view.Headline
}

// A lost SYN is sent again after a second, which leaves a distant member too little of the test's time.
func TestPacketLossIsNoMTUBlackHole(t *testing.T) {
	play(t, false, 5, 3, func(w *world) {
		w.Delay(link{}, 75*ms, 75*ms)
		w.Drop(link{Only: nektontest.TCP}, 0.01)
		blamed := 0
		for range 50 {
			time.Sleep(4 * time.Second)
			for _, f := range w.askAll(w.client("n00", "n00")).Findings(nil) {
				if f.Kind == "MTU black hole" {
					blamed++
				}
			}
		}
		if blamed > 6 {
			w.t.Errorf("1,000 path tests find %d black holes", blamed)
		}
	})
}
