package gossip_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/types"
)

// maxDisagreement is how long two accounts of one node may differ. A status follows the membership within a second, and then waits for the
// pings of a failed peer's siblings.
const maxDisagreement = 3 * time.Second

// audit makes the checks that hold under any fault.
func (r *trial) audit() {
	if len(r.processes) > len(r.nodes) {
		r.lastOld = time.Now()
	}
	for _, name := range r.newNodes() {
		p := r.processes[name]
		state := p.node.GetLocalState()
		r.auditValues(p, state)
		lasting := map[string]time.Time{}
		for _, problem := range p.disagreements(state) {
			lasting[problem] = cmp.Or(p.disagrees[problem], time.Now())
			if time.Since(lasting[problem]) > maxDisagreement {
				r.fail("on %s, %s: %+v", name, problem, p.node.Stats())
			}
		}
		p.disagrees = lasting
	}
}

// disagreements compares the statuses of a node with its votes, its Stats and GetNodes.
func (p *process) disagreements(state types.NodeInfoMap) (problems []string) {
	s := p.node.Stats()
	peers, votes := map[types.NodeStatus]int{}, 0
	for id, info := range state {
		_, isAbsent := s.Absent[id]
		if info.QuorumMember && (!isAbsent || p.written[id]) {
			votes++
		}
		if string(id) == p.name {
			continue
		}
		peers[info.Status]++
		if isAbsent == (info.Status == up) && !(isAbsent && p.written[id]) {
			problems = append(problems, fmt.Sprintf("%s is %v, and absent is %v", id, info.Status, isAbsent))
		}
	}
	members := s.Alive + s.Suspect
	for problem, occurs := range map[string]bool{
		"Peers differs from the statuses":      !maps.Equal(peers, s.Peers),
		"an absent node votes":                 s.VotersAlive > votes,
		"GetNodes differs from the gauges":     len(p.node.GetNodes()) != members,
		"the counters differ from the gauges":  int(s.Joined-s.Failed-s.Left) != members,
		"the own status differs from the vote": s.InMajority != (s.Status == up),
	} {
		if occurs {
			problems = append(problems, problem)
		}
	}
	return problems
}

// auditValues checks that each value was published under its name and key, and that no value of a process goes back. Only originals can
// cause that, for as long as they may be listed.
func (r *trial) auditValues(p *process, state types.NodeInfoMap) {
	before := p.read
	p.read = map[types.NodeId]types.StoreMap{}
	for id, info := range state {
		for key, value := range info.Value {
			if is := r.origin(value); is.by == nil || is.by.name != string(id) || is.key != key {
				r.fail("%s reads %.6q under %q of %s, which has not published that", p.name, value, key, id)
			}
		}
		for key, value := range before[id] {
			was, is := r.origin(value), r.origin(info.Value[key])
			isLost := is.by != was.by && was.by == r.processes[string(id)] && r.twins[string(id)] == nil
			if isLost || is.by == was.by && is.number < was.number {
				r.fail("on %s, %q of %s goes back from %.6q to %.6q", p.name, key, id, value, info.Value[key])
			}
		}
		if time.Since(r.lastOld) > time.Minute {
			p.read[id] = info.Value
		}
	}
}

// A ledger is what an operator can tell from the JSON log of a node.
type ledger struct {
	echo func(line string)

	mu       sync.Mutex
	counts   map[string]uint64
	statuses map[string]string // the latest status of each peer; empty if a summary has omitted it
}

func (l *ledger) Write(b []byte) (int, error) {
	var line struct {
		Msg, Peer, Change string
		To                any
		Count             uint64
		Names             []string
	}
	if err := json.Unmarshal(b, &line); err != nil {
		return 0, err
	}
	if l.echo != nil {
		_, text, _ := strings.Cut(strings.TrimSpace(string(b)), `"msg":`)
		l.echo(text)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts == nil {
		l.counts, l.statuses = map[string]uint64{}, map[string]string{}
	}
	change := cmp.Or(line.Change, strings.TrimPrefix(line.Msg, "nekton: "))
	l.counts[change] += max(1, line.Count)
	if strings.HasPrefix(change, "gossip: peer status changed") {
		l.statuses[line.Peer] = fmt.Sprint(line.To)
		for _, name := range line.Names {
			l.statuses[name] = ""
		}
	}
	return len(b), nil
}

// forget drops the status of a peer that is no longer known.
func (l *ledger) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.statuses, name)
}

// checkLog compares the log of a node with its counters and statuses. The log may lag by the interval of a summary.
func (p *process) checkLog(state types.NodeInfoMap, s gossip.Stats) error {
	l := &p.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for message := range l.counts {
		if strings.Contains(message, "both sides of a partition") && p.calledAt.IsZero() {
			return fmt.Errorf("%s has overridden nothing, but has logged %q", p.name, message)
		}
	}
	restarts := l.counts["member restarted"]
	joins := 1 + l.counts["member joined"] + restarts // the node counts its own join too
	departures := l.counts["member failed"] + l.counts["member left"] + restarts
	if p.isOpen && (joins != s.Joined || departures != s.Failed+s.Left) {
		return fmt.Errorf("%s has logged %v, but counts %d joins, %d failures and %d leaves", p.name, l.counts, s.Joined, s.Failed, s.Left)
	}
	for id, info := range state {
		logged, isLogged := l.statuses[string(id)]
		if !isLogged {
			logged = down.String()
		}
		if string(id) != p.name && !p.written[id] && logged != "" && logged != info.Status.String() {
			return fmt.Errorf("%s has logged %s as %s, but shows it as %v", p.name, id, logged, info.Status)
		}
	}
	return nil
}
