package chaos

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// A cause is a phrase by which a warning, a finding or the dashboard names one. Case does not matter.
type cause string

const (
	exited        cause = "process exited"
	unresponsive  cause = "process unresponsive"
	hung          cause = "may be hung"
	hostDown      cause = "host unreachable"
	isolated      cause = "node isolated"
	partition     cause = "network partition"
	oneWay        cause = "one-way block"
	twoWay        cause = "two-way block"
	pathBlocked   cause = "path blocked"
	onlyRelays    cause = "only through relays"
	inboundBlock  cause = "inbound firewall"
	onTheWay      cause = "firewalls on the way"
	noUDP         cause = "UDP blocked"
	onlyTCP       cause = "over TCP but not UDP"
	noTCP         cause = "TCP blocked"
	onlyUDP       cause = "accepts no TCP connections"
	failingTCP    cause = "new connections to it fail"
	mtu           cause = "MTU black hole"
	foreignHost   cause = "a process of another cluster"
	otherNode     cause = "a different node"
	otherVoters   cause = "Configuration mismatch: Voters"
	voterList     cause = "a different voter list and"
	shorterList   cause = "a shorter voter list"
	rivalVoters   cause = "conflicting voter"
	staleKey      cause = "a key that"
	otherKeys     cause = "key fingerprints"
	strangeKeys   cause = "key or cluster mismatch"
	strayRoster   cause = "not a voter of this node"
	loop          cause = "crash loop"
	flappingLink  cause = "flapping link"
	replayed      cause = "reason=replayed"
	lateMessage   cause = "reason=for another process"
	falsePositive cause = "false positive"
	suspected     cause = "suspected while running"

	stuckCall  cause = "stuck call"
	failingKey cause = "failing key"
	otherList  cause = "key lists differ"
	idleVoter  cause = "voter not serving"
)

// causes has what may be named while a fault is the only one. A fault that looks like another from some node may be named as that too:
// a partition as hosts that are down, or a paused node's view as isolation.
func causes() map[feature][]cause {
	leave, crash := []cause{exited, lateMessage}, []cause{exited, lateMessage, loop}
	silence, loss := []cause{hostDown, isolated, partition, flappingLink}, []cause{falsePositive, suspected, flappingLink}
	return map[feature][]cause{
		latency:       {replayed},            // by reordering
		keyRotation:   {otherKeys, staleKey}, // traffic may be held up for longer than a rotation takes
		secondAddress: {},
		crashes:       crash,
		crashLoops:    crash,
		shutdowns:     leave,
		massLeaves:    leave,
		hostFailures:  slices.Concat(crash, silence),
		holderOutages: slices.Concat(crash, silence),
		staleConfigs:  {otherVoters, voterList, shorterList, rivalVoters, strayRoster},
		strays:        append(leave, otherVoters, voterList, shorterList, rivalVoters, strayRoster),
		reusedAddress: append(crash, foreignHost, otherNode, strangeKeys),

		partitions:        silence,
		pauses:            append(silence, unresponsive, hung),
		packetLoss:        loss,
		lossyHosts:        loss,
		duplicates:        {replayed},
		brokenConnections: {noTCP, onlyUDP, failingTCP}, // a firewall may reset connections too
		firewallFlushes:   {},
		brokenLinks:       {twoWay, pathBlocked, onlyRelays},
		oneWayCuts:        append(silence, oneWay, pathBlocked, onlyRelays, inboundBlock, onTheWay, noUDP, onlyTCP), // a firewall spares TCP
		blockedUDP:        {noUDP, onlyTCP},
		blockedTCP:        {noTCP, onlyUDP, failingTCP},
		mtuHoles:          {mtu},
		badMembers: slices.Concat(silence, loss, []cause{
			oneWay, twoWay, pathBlocked, onlyRelays, inboundBlock, onTheWay, noUDP, onlyTCP, noTCP, onlyUDP, failingTCP,
		}),
	}
}

// symptoms name no cause, so any fault may lead to them.
func symptoms() []cause {
	return []cause{
		"quorum lost", "one more failure loses quorum", "flapping:", "not joined", "query failed", "cannot reach any other member",
		"check that they are running", "cannot acquire a lease", "skipped broadcasts", "could not send in time", "requests time out",
		"shard keys stopped", "shard member excluded", "shard member cannot check in", "cannot issue a shard roster",
		"key owner unavailable", "keys without owner", "key starts blocked",
	}
}

// isAllowed reports whether a text names a symptom or a cause of one of the features, and no other cause beside it.
func isAllowed(features featureList, text string) bool {
	// A node that is alone cannot tell a firewall from a peer's wrong address, so one message names both.
	text = strings.Replace(text, "advertised address; check its Config.Advertise, and "+string(onTheWay), string(onTheWay), 1)
	isNamed := func(c cause) bool { return strings.Contains(strings.ToLower(text), strings.ToLower(string(c))) }
	var allowed []cause
	others := []cause{"advertise", stuckCall, failingKey, otherList, idleVoter} // no fault of a host or the network leads to these
	for f, list := range causes() {
		if others = append(others, list...); slices.Contains(features, f) {
			allowed = append(allowed, list...)
		}
	}
	others = slices.DeleteFunc(others, func(c cause) bool { return slices.Contains(allowed, c) })
	return slices.ContainsFunc(append(allowed, symptoms()...), isNamed) && !slices.ContainsFunc(others, isNamed)
}

var causeSeeds = flag.Uint64("cause-seeds", 2, "how many seeds TestOnlyTrueCausesAreNamed runs for each fault")

func TestOnlyTrueCausesAreNamed(t *testing.T) {
	faults := append(slices.Concat(hostFaults(), networkFaults()), latency)
	for _, fault := range faults {
		if _, listed := causes()[fault]; !listed {
			t.Errorf("the table has no causes for %s", fault)
		}
	}
	if *onlySeed != 0 {
		t.Skip("it takes -from")
	}
	played, count := faults, *causeSeeds
	if testing.Short() {
		played, count = []feature{crashes, pauses}, 1
	}
	for _, fault := range played {
		for seed := *firstSeed; seed < *firstSeed+count; seed++ {
			t.Run(fmt.Sprint(fault, "/seed=", seed), func(t *testing.T) {
				t.Parallel()
				newTally().add(t, simulate(t, singleFault(fault, seed)))
			})
		}
	}
}

// singleFault selects a watched run with latency and one kind of fault.
func singleFault(fault feature, seed uint64) selection {
	// These workloads have findings of their own, or cost much and add no kind of traffic.
	without := featureList{voterChanges, healthChecks, stalls, doctor, steadyBroadcasts, bursts, overloads}
	without = slices.Concat(without, hostFaults(), networkFaults(), togetherFeatures())
	without = append(without, together, largeZones, zoneChanges, carrierFaults, zoneFaults)
	with := featureList{latency, fault}
	switch fault {
	case holderOutages:
		with = append(with, campaigns)
	case staleConfigs:
		with = append(with, shutdowns)
	}
	without = slices.DeleteFunc(without, func(f feature) bool { return slices.Contains(with, f) })
	return selection{seed: seed, with: with, without: without, watched: true}
}

const trueCauses invariant = "true-causes"

func (w *world) checkCauses() {
	for _, text := range slices.Sorted(maps.Keys(w.diagnoses)) {
		at := w.diagnoses[text]
		w.check(trueCauses, isAllowed(w.features, text) || w.isTrueOverflow(text, at), "at %v: %s", at, text)
	}
}

// isTrueOverflow reports whether a warning is about a full queue to which the workload has just sent more requests than it holds.
func (w *world) isTrueOverflow(text string, at time.Duration) bool {
	const queueLength = 1000
	sent := map[*machine]int{}
	for _, r := range w.requests {
		if r.at <= at && at < r.at+r.limit && strings.HasSuffix(text, "topic="+r.topic) {
			sent[r.to]++
		}
		if sent[r.to] > queueLength {
			return strings.Contains(text, "handler queue is full")
		}
	}
	return false
}

// watch runs the doctor and looks at the dashboard by turns, on one process after the other, until ctx ends.
func (w *world) watch(ctx context.Context) {
	for turn := 0; sleep(ctx, time.Second); turn++ {
		w.mu.Lock()
		running := w.current()
		w.mu.Unlock()
		if len(running) == 0 {
			continue
		}
		p := running[turn%len(running)]
		findings, _ := p.findings()
		var texts []string
		for _, f := range findings {
			texts = append(texts, f.What)
		}
		texts = append(texts, p.readDashboard()...)
		if p.ctx.Err() == nil {
			for _, text := range texts {
				w.note("%s diagnoses: %s", p, text)
				if !w.isFirewalledJoiner(p.machine, text) {
					w.noteDiagnosis(text)
				}
			}
		}
	}
}

// isFirewalledJoiner reports whether a finding blames the address of a joining node that no peer could reach during the last round of
// queries, of those that the observer could query. docs/troubleshooting.md says that the two look the same, and the finding's remedy names
// both.
func (w *world) isFirewalledJoiner(observer *machine, text string) bool {
	const roundTime = 20 * time.Second
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.machines, func(joiner *machine) bool {
		hasReached := func(m *machine) bool {
			blocked := w.path(m, joiner).lastNoUDP
			isQueried := m == observer || w.path(observer, m).tcp != dead
			return m != joiner && isQueried && (blocked == 0 || w.since(blocked) > roundTime)
		}
		return strings.HasPrefix(text, "Wrong advertise address: "+joiner.name+" cannot join") && !slices.ContainsFunc(w.machines, hasReached)
	})
}

// readDashboard returns the findings that the dashboard shows after two rounds, and its headline if that names a cause of its own.
func (p *process) readDashboard() (texts []string) {
	var page struct {
		Headline string
		Findings []struct{ Text string }
	}
	for range 2 {
		sleep(p.ctx, 2*time.Second)
		response := httptest.NewRecorder()
		p.status.ServeHTTP(response, httptest.NewRequestWithContext(p.ctx, "GET", "http://localhost/cluster.json", nil))
		if json.Unmarshal(response.Body.Bytes(), &page) != nil {
			return nil // the process has ended
		}
	}
	for _, f := range page.Findings {
		texts = append(texts, f.Text+" (dashboard)")
	}
	if strings.Contains(page.Headline, "partition") {
		texts = append(texts, page.Headline+" (dashboard)")
	}
	return texts
}
