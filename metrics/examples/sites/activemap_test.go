package main

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/types"
)

const (
	withoutWest = `{"number":2,"active":["east","witness"]}`
	reactivated = `{"number":3,"active":["east","west","witness"]}`
)

// A deployment has a keeper on each host. Its methods take prefixes of names, so "west" means all nodes of that site.
type deployment struct {
	*testing.T
	nektontest.Network
	dir     string
	log     *os.File
	cluster map[types.NodeId]types.NodeUpdate
	keepers map[string]*keeper
	crashes map[string]func()
}

// deploy starts two nodes in east, some in west, and a witness.
func deploy(t *testing.T, inWest int, steps func(d *deployment)) {
	if testing.Short() {
		t.Skip("plays minutes of a cluster")
	}
	synctest.Test(t, func(t *testing.T) {
		d := &deployment{T: t, dir: t.TempDir(), keepers: map[string]*keeper{}, crashes: map[string]func(){}}
		var err error
		d.log, err = os.Create(filepath.Join(d.dir, "log"))
		check(err)
		defer d.log.Close()
		d.cluster = map[types.NodeId]types.NodeUpdate{}
		for site, count := range map[string]int{"east": 2, "west": inWest, "witness": 1} {
			for i := range count {
				name := fmt.Sprint(site, "-", i+1)
				d.cluster[types.NodeId(name)] = types.NodeUpdate{Addr: name, ClusterDomain: site, QuorumMember: true}
				d.Host(name)
			}
		}
		d.Delay(nektontest.Link{}, time.Millisecond, 20*time.Millisecond)
		defer d.crash("")
		check(d.start("", exampleMap))
		d.expectQuorum("")
		steps(d)
	})
}

func (d *deployment) names(prefixes ...string) (names []string) {
	for _, id := range slices.Sorted(maps.Keys(d.cluster)) {
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(string(id), prefix) }) {
			names = append(names, string(id))
		}
	}
	return names
}

func (d *deployment) start(prefix, firstMap string) error {
	for _, name := range d.names(prefix) {
		node, err := gossip.NewNode(gossip.Config{Name: types.NodeId(name), Network: d.Host(name), Logger: slog.New(slog.DiscardHandler)})
		check(err)
		k := &keeper{node: node, cluster: d.cluster, file: filepath.Join(d.dir, name), logger: slog.New(slog.NewTextHandler(d.log, nil))}
		if err := k.start(firstMap); err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(d.Context())
		var group sync.WaitGroup
		group.Go(func() { k.followPeers(ctx) })
		d.keepers[name] = k
		d.crashes[name] = func() {
			cancel()
			group.Wait()
			_ = node.Stop(0)
		}
	}
	return nil
}

func (d *deployment) crash(prefix string) {
	for _, name := range d.names(prefix) {
		d.crashes[name]()
		delete(d.keepers, name)
	}
}

func (d *deployment) restart(prefix string) {
	d.crash(prefix)
	check(d.start(prefix, ""))
}

func (d *deployment) request(name, method, body string) string {
	w := httptest.NewRecorder()
	adminHandler(d.keepers[name]).ServeHTTP(w, httptest.NewRequest(method, "http://127.0.0.1/map", strings.NewReader(body)))
	return fmt.Sprint(w.Code, " ", strings.Join(strings.Fields(w.Body.String()), " "))
}

func (d *deployment) tell(prefix, text string) {
	d.Helper()
	for _, name := range d.names(prefix) {
		d.expect(d.request(name, http.MethodPut, text), "200 ")
	}
}

func (d *deployment) expect(text, part string) {
	d.Helper()
	if !strings.Contains(text, part) {
		d.Errorf("%q is not in: %s", part, text)
	}
}

func (d *deployment) read(file string) string {
	text, err := os.ReadFile(filepath.Join(d.dir, file))
	check(err)
	return string(text)
}

// expectQuorum requires that exactly these nodes are UP after a minute.
func (d *deployment) expectQuorum(prefixes ...string) {
	d.Helper()
	time.Sleep(time.Minute)
	for name, k := range d.keepers {
		if status := k.node.GetSelfStatus(); (status == types.NODE_STATUS_UP) != slices.Contains(d.names(prefixes...), name) {
			d.Errorf("%s is %v: %s", name, status, d.request(name, http.MethodGet, ""))
		}
	}
}

func TestADeactivationLasts(t *testing.T) {
	loseWest := func(d *deployment) {
		d.Split(d.names("west"))
		d.tell("east-1", withoutWest)
		d.expectQuorum("east", "witness")
	}
	for name, steps := range map[string]func(*deployment){
		"only the link between the sites is down": func(d *deployment) {
			for _, east := range d.names("east") {
				for _, west := range d.names("west") {
					d.Cut(nektontest.Link{From: east, To: west})
				}
			}
			d.expectQuorum("")
			d.tell("east", withoutWest)
			d.expectQuorum("east", "witness")
		},
		"the operator tells only one node": func(d *deployment) {
			loseWest(d)
			d.expect(d.read("log"), `msg="active map adopted" number=2 active="[east witness]" from=east-1`)
			d.expect(d.request("east-2", http.MethodGet, ""), "DOWN "+exampleMap+" witness-1 UP "+withoutWest)
		},
		"west returns untold": func(d *deployment) {
			loseWest(d)
			d.Split()
			d.expectQuorum("east", "witness")
		},
		"a witness has missed the map, and still reaches east": func(d *deployment) {
			d.crash("witness")
			loseWest(d)
			check(d.start("witness", ""))
			d.expectQuorum("east", "witness")
			d.expect(d.read("witness-1"), withoutWest)
		},
		"the witness restarts beside west, while east is cut off": func(d *deployment) {
			loseWest(d)
			d.crash("witness")
			d.Split(d.names("east"))
			check(d.start("witness", ""))
			d.expectQuorum("east")
		},
		"west restarts while it is inactive": func(d *deployment) {
			d.tell("west-1", withoutWest)
			d.expectQuorum("east", "witness")
			d.restart("west")
			d.tell("east-1", reactivated)
			d.expectQuorum("east", "witness")
			d.expect(d.request("west-2", http.MethodGet, ""), "west-2 NOT_IN_QUORUM "+withoutWest)
			d.tell("west", reactivated)
			d.expectQuorum("")
		},
	} {
		t.Run(name, func(t *testing.T) { deploy(t, 2, steps) })
	}
}

// If west took the map from the witness, it would have quorum by the new map, and east by the old one.
func TestALargerWestIsReactivatedLast(t *testing.T) {
	deploy(t, 4, func(d *deployment) {
		d.tell("", withoutWest)
		d.Split(d.names("east"))
		d.tell("witness", reactivated)
		time.Sleep(time.Minute)
		d.expect(d.read("log"), "only the operator reactivates west")
		d.expectQuorum("east")
		d.tell("east", reactivated)
		d.expectQuorum()
		d.tell("west", reactivated)
		d.expectQuorum("west", "witness")
		d.Split()
		d.expectQuorum("")
	})
}

func TestAWrongMapChangesNothing(t *testing.T) {
	deploy(t, 2, func(d *deployment) {
		d.tell("east-1", withoutWest)
		for text, want := range map[string]string{
			exampleMap:                                 "409 refused active map: this node has a map with a higher number",
			`{"number":2,"active":["west"]}`:           "409 refused active map: this node has another map with the same number",
			`{"number":3,"active":["East"]}`:           `400 invalid active map: unknown site "East"`,
			`{"number":3}`:                             "400 ",
			`{"active":["west"]}`:                      "400 ",
			reactivated + "}":                          "400 ",
			`{"number":2,"active":["witness","east"]}`: "200 ",
		} {
			d.expect(d.request("east-1", http.MethodPut, text), want)
			d.expect(d.read("east-1"), withoutWest)
		}
		d.expectQuorum("east", "witness")
	})
}

func TestPeersReportTwoMapsWithOneNumber(t *testing.T) {
	deploy(t, 2, func(d *deployment) {
		d.Split(d.names("west"))
		d.tell("east", withoutWest)
		d.tell("west", `{"number":2,"active":["west"]}`)
		d.Split()
		time.Sleep(time.Minute)
		d.expect(d.read("log"), "another map with the same number")
		d.expect(d.read("east-1"), withoutWest)
	})
}

func TestAMapAppliesOnlyOnceItIsStored(t *testing.T) {
	deploy(t, 2, func(d *deployment) {
		obstacle := filepath.Join(d.dir, "west-1.new")
		check(os.Mkdir(obstacle, 0o700))
		d.expect(d.request("west-1", http.MethodPut, withoutWest), "500 store the active map")
		d.expect(d.request("west-1", http.MethodPut, withoutWest), "stop the node")
		d.restart("west-1")
		d.expect(d.read("log"), `level=ERROR msg="cannot store the active map`)
		d.expectQuorum("")
		d.tell("east-1", withoutWest)
		d.expectQuorum("east", "witness", "west-1")
		check(os.Remove(obstacle))
		d.expectQuorum("east", "witness")
	})
}

func TestIgnoredFieldsOfAMapAreReported(t *testing.T) {
	deploy(t, 2, func(d *deployment) {
		const text = byteOrderMark + `{"number":2,"active":["east","west","witness"],"inactive":["west"]}`
		d.crash("witness")
		check(os.WriteFile(filepath.Join(d.dir, "witness-1"), []byte(text), 0o600))
		check(d.start("witness", ""))
		d.expect(d.read("log"), "fields=[inactive]")
		d.expect(d.read("witness-1"), text)
		d.expect(d.request("east-1", http.MethodPut, text), "200 east-1 has stored and applied the map warning: ignoring")
	})
}

func TestANodeDoesNotStartWithoutItsMap(t *testing.T) {
	deploy(t, 2, func(d *deployment) {
		file := filepath.Join(d.dir, "witness-1")
		d.crash("witness")
		d.expect(fmt.Sprint(d.start("witness", exampleMap)), "start without -first-map")
		check(os.Remove(file))
		d.expect(fmt.Sprint(d.start("witness", "")), "no active map")
		for length := range len(exampleMap) {
			check(os.WriteFile(file, []byte(exampleMap[:length]), 0o600))
			d.expect(fmt.Sprint(d.start("witness", "")), "no active map")
		}
		check(d.start("witness", exampleMap))
		d.expectQuorum("")
	})
}

func TestMapsAreTakenOnlyOnLoopback(t *testing.T) {
	_, err := configure(options{name: "east-1", clusterFile: "cluster.json", keyFile: "keys", mapFile: "map.json", admin: ":8002"})
	if !strings.Contains(fmt.Sprint(err), "needs a loopback address") {
		t.Errorf("the error for a wildcard is %v", err)
	}
	w := httptest.NewRecorder()
	adminHandler(nil).ServeHTTP(w, httptest.NewRequest(http.MethodPut, "http://192.0.2.1/map", strings.NewReader(withoutWest)))
	if w.Code != http.StatusMisdirectedRequest {
		t.Errorf("the status for another host is %d", w.Code)
	}
}
