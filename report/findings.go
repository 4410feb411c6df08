package report

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// A Finding is something that is wrong.
type Finding struct {
	Members []string `json:"members"` // whom it is about
	What    string   `json:"what"`
	Do      string   `json:"do,omitempty"`   // what helps
	Note    bool     `json:"note,omitempty"` // nothing is broken, and it is worth knowing

	// Kind is [QuorumLost], [Partition] or [QuorumAtRisk] for a finding about the whole cluster, whose What is a complete sentence. It is
	// empty for a finding about individual members.
	Kind string `json:"kind,omitempty"`
}

// String returns "b and c: what is wrong", without what to do.
func (f *Finding) String() string {
	if f.Kind != "" {
		return f.What
	}
	if len(f.Members) > 1 {
		return "each of " + some(f.Members) + ": " + f.What
	}
	return some(f.Members) + ": " + f.What
}

// A sign is a part of a finding: about one member, or one and another.
type sign struct {
	kind       kind
	who, other string
	what, do   string
	failed     time.Duration // how long ago, or 0
}

// A kind orders findings, the worst first. A new finding has a kind, and is noted by judge if it is about one node, and otherwise by
// compareNodes or comparePaths. What it needs is a field of Answer. Engine.Report in internal/engine fills that.
type kind int

const (
	isDown kind = iota
	isCutOff
	isMisjudged
	isUnmet
	hasRival
	badPath
	badCheck
	isSlow
	differs
	isRefused
	isSilent // from here on, these are notes
)

const (
	recently = time.Hour // a member that has failed earlier is no news
	lately   = 10 * time.Second
	often    = 3               // somebody who only asks without a key is refused once or twice
	justNow  = 5 * time.Second // a node whose packets arrive is heard as often
	maxAhead = 3 * time.Second // clocks may differ by as much
	maxLate  = 400 * time.Millisecond
)

// Findings returns what is wrong, the worst first. before has what the same nodes have said some seconds ago. Then only that counts
// which was so at both times, since a member may be just starting, or busy for a moment. It may be nil.
//
// If there are voters, lost quorum comes first, followed by a partition. Both describe c alone, whatever before says: a node without
// quorum is not serving, however briefly.
func (c *Cluster) Findings(before *Cluster) []Finding {
	s := c.survey()
	problems, notes := s.quorumFindings()
	return slices.Concat(problems, s.memberFindings(before), notes)
}

// memberFindings merges the signs that are present in both surveys into findings about individual members.
func (s *survey) memberFindings(before *Cluster) (list []Finding) {
	type mark struct {
		kind       kind
		who, other string
	}
	then := map[mark]bool{}
	if before != nil {
		for _, sign := range before.survey().signs() {
			then[mark{sign.kind, sign.who, sign.other}] = true
		}
	}
	type text struct {
		kind     kind
		what, do string
	}
	at, failed := map[text]int{}, [][2]time.Duration{} // by finding: the latest, and the first
	signs := s.signs()
	slices.SortStableFunc(signs, func(a, b sign) int { return cmp.Compare(a.kind, b.kind) })
	for _, sign := range signs {
		if before != nil && !then[mark{sign.kind, sign.who, sign.other}] {
			continue
		}
		t := text{sign.kind, logs.Sentence(sign.what), sign.do} // other nodes may have written a part of it
		i, known := at[t]
		if !known {
			i = len(list)
			at[t], list = i, append(list, Finding{What: t.what, Do: sign.do, Note: sign.kind >= isSilent})
			failed = append(failed, [2]time.Duration{sign.failed, sign.failed})
		}
		failed[i] = [2]time.Duration{min(failed[i][0], sign.failed), max(failed[i][1], sign.failed)}
		list[i].Members = add(list[i].Members, sign.who)
	}
	for i := range list {
		if latest, first := Short(failed[i][0]), Short(failed[i][1]); latest != first {
			list[i].What = fmt.Sprintf("failed between %s and %s ago; %s", first, latest, list[i].What)
		} else if failed[i][1] > 0 {
			list[i].What = fmt.Sprintf("failed %s ago; %s", latest, list[i].What)
		}
	}
	return list
}

// signs returns all that looks wrong.
func (s *survey) signs() (all []sign) {
	note := func(k kind, who, other, what, do string) { all = append(all, sign{k, who, other, what, do, 0}) }
	down := map[string]bool{} // or cut off, so that what is between them and others is no news
	for i := range s.Nodes {
		r := &s.Nodes[i]
		if down[r.Name] = r.Alone && len(r.Members) > 1; down[r.Name] {
			continue
		}
		if what, do, failed := s.whyDown(r); what != "" {
			down[r.Name] = true
			all = append(all, sign{isDown, r.Name, "", what, do, failed})
		} else if errors.Is(r.Err, ErrSilent) {
			note(isSilent, r.Name, "", "runs a release of nekton that cannot answer yet", "")
		} else if errors.Is(r.Err, ErrWire) {
			note(isSilent, r.Name, "", "speaks memberlist's wire, and so cannot answer", "")
		}
	}
	for i := range s.Nodes {
		if r := &s.Nodes[i]; r.Err == nil {
			s.judge(r, note)
		}
	}
	s.comparePaths(down, note)
	s.compareNodes(note)
	return all
}

const firewall = "look for a firewall or a broken route at its host; UDP and TCP have to be open both ways"

type noter func(k kind, who, other, what, do string)

// whyDown says what is the matter with a member that does not answer, and how long ago it failed; 0 if it did not. It says nothing if
// the member answers, or has been gone for long.
func (s *survey) whyDown(r *Reply) (what, do string, failed time.Duration) {
	if r.Err == nil || errors.Is(r.Err, ErrSilent) || errors.Is(r.Err, ErrWire) {
		return "", "", 0
	}
	paths, heard := map[Path]int{}, 0
	for _, v := range s.witnesses(r.Name) {
		if v.speaks() {
			heard++
		}
		paths[v.Path]++
		if ago := v.by.Time.Sub(v.Since); v.State == Failed && (failed == 0 || ago < failed) {
			failed = max(1, ago)
		}
	}
	if failed > recently || paths[NoLong]+paths[NoPackets]+paths[NoStreams] > 0 {
		return "", "", 0 // it is no news, or comparePaths says more
	}
	switch {
	case errors.Is(r.Err, ErrEnded) || paths[Refusing] > 0:
		what, do = "its host lives, and nothing listens there, so the process has ended", "start it again; its log says why it has ended"
	case paths[Rejecting] > 0:
		what = "a process runs there, and has other keys than the others, or another name of its cluster"
		do = "give it the keys and the Cluster of the others"
	case errors.Is(r.Err, ErrHangs) || paths[Hanging] > 0:
		what = "its host accepts a connection, and the process does not answer: it is stopped, hangs, or has no processor time"
		do = "look at the process on its host: its state (T is stopped), its processor time and its memory"
	case paths[Nothing] > 0 && heard > 0:
		what, do = "it runs, and hears nobody. Its packets reach others, and theirs do not reach it", firewall
	case paths[Nothing] > 0 && paths[Good] == 0:
		what = "neither packets nor connections reach its host"
		do = "is the host up, and does its network work? Then look for a firewall"
	default:
		what, do = r.Err.Error(), "look at its host and its network"
	}
	if failed == 0 {
		what = "does not answer; " + what
	}
	return what, do, failed
}

// speaks reports whether something came from a member after it was suspect, and it did not object: then it does not hear others.
func (v *view) speaks() bool {
	return v.Why != nil && v.Heard.Sub(v.Since.Add(-v.Why.Waited)) > time.Second
}

// judge looks at one node that answers.
func (s *survey) judge(r *Reply, note noter) {
	var failed, suspect, hear []string
	for _, v := range s.witnesses(r.Name) {
		switch {
		case s.partitioned(r.Name, v.by.Name):
		case v.State == Failed:
			failed = append(failed, v.by.Name)
		case v.State == Suspect:
			suspect = append(suspect, v.by.Name)
		}
		if v.speaks() {
			hear = append(hear, v.by.Name)
		}
	}
	hears := slices.ContainsFunc(r.Members, func(m Member) bool { return m.Name != r.Name && r.Time.Sub(m.Heard) < justNow })
	switch {
	case len(s.Nodes) == 1 && !r.Joined:
		note(isCutOff, r.Name, "", "runs alone, and has not reached any of the nodes that it is to join",
			"its log says why; compare its Join, its keys and its Cluster with those of the others, and look for a firewall")
	case r.Alone && len(hear) > 0:
		note(isCutOff, r.Name, "", "runs, and hears nobody. Its packets reach others, and theirs do not reach it", firewall)
	case r.Alone && hears:
		note(isCutOff, r.Name, "", "runs and hears others, and what it sends reaches nobody", firewall)
	case r.Alone:
		note(isCutOff, r.Name, "", "runs, and is cut off from all others", firewall)
	case len(failed) > 0:
		note(isMisjudged, r.Name, "", fmt.Sprintf("runs, and has failed for %s", some(failed)), "")
	case len(suspect) > 0:
		note(isMisjudged, r.Name, "", fmt.Sprintf("runs, and is suspect for %s", some(suspect)), "")
	case r.Unheard:
		note(isCutOff, r.Name, "", "reaches others, and nobody can reach it", "see its Advertise, and whether a firewall lets others in")
	}
	for _, u := range r.Unmet {
		if s.failedAfterJoin[u.Name] {
			continue // the same process has failed for another node, and this one had never met it
		}
		note(isUnmet, u.Name, "", fmt.Sprintf("wants to be a member, and does not answer at %v, where it says that it is", u.Addr),
			"set its Advertise to where others reach it, or nothing if no port is mapped")
	}
	misfits := []string{"another cluster", "key mismatch", "only one side has keys", "not encrypted"}
	for _, x := range r.Refused {
		if r.Time.Sub(x.Time) < lately && x.Count >= often && slices.Contains(misfits, x.Reason) {
			who := "somebody"
			if x.From.IsValid() {
				who = x.From.String()
			}
			note(isRefused, who, x.Reason, fmt.Sprintf("is refused again and again: %s, which means %s", x.Reason, x.Cause),
				"if it belongs to the cluster, correct its keys or the name of its cluster")
		}
	}
	for i := range r.Members {
		if m := &r.Members[i]; m.Check != "" && m.Name == r.Name {
			note(badCheck, m.Name, "", "says that it is not well: "+logs.Sentence(m.Check), "")
		}
	}
	if r.Late > maxLate {
		note(isSlow, r.Name, "", "is slow itself: it was woken up to "+Short(r.Late.Round(100*time.Millisecond))+" late",
			"its processor is busy, or it is throttled or paused; look at the load of its host, and at limits of its container")
	}
	if rival := rivalOf(r); rival != "" {
		note(hasRival, rival, "", "is the name of two processes, which end each other in turns", "give each a Config.Name of its own")
	}
}

// rivalOf returns a name that has gone from one address to another and back within a few minutes.
func rivalOf(r *Reply) string {
	places := map[string][]string{}
	for _, c := range r.Changes {
		if c.What == Rivalled {
			return c.Member
		}
		at := c.Addr.String()
		if list := places[c.Member]; r.Time.Sub(c.Time) < 10*time.Minute && (len(list) == 0 || list[len(list)-1] != at) &&
			(c.What == Joined || c.What == Restarted || c.What == Returned) {
			places[c.Member] = append(list, at)
		}
	}
	for name, list := range places {
		if len(list) > 2 && list[len(list)-1] == list[len(list)-3] {
			return name
		}
	}
	return ""
}

// comparePaths finds out between whom something does not get through. If that is so between one node and several others, it is
// most likely the network of that node.
func (s *survey) comparePaths(down map[string]bool, note noter) {
	texts := map[Path][2]string{
		NoPackets: {"only TCP gets through", "open UDP in firewalls on the way, in both directions"},
		NoStreams: {"only UDP gets through", "open TCP in firewalls on the way, in both directions"},
		NoLong: {"only short packets get through",
			"something on the way drops long ones: give its interface the MTU of the path, and let ICMP through"},
		Nothing:  {"nothing gets through", "look for a firewall or a broken route on the way"},
		Refusing: {"connections are refused, and packets get lost", "look for a firewall on the way"},
		Hanging:  {"connections open, and nothing follows", "look for a firewall or a proxy on the way"},
	}
	for _, path := range slices.Sorted(maps.Keys(texts)) {
		broken := brokenPaths{}
		for i := range s.Nodes {
			r := &s.Nodes[i]
			for j := range r.Members {
				m := &r.Members[j]
				explained := down[m.Name] || down[r.Name] || path == Nothing && s.partitioned(r.Name, m.Name)
				if r.Err == nil && m.Path == path && !explained {
					broken.add(r.Name, m.Name)
				}
			}
		}
		for name, peers := range broken.blame() {
			note(badPath, name, string(path), fmt.Sprintf("between it and %s, %s", some(peers), texts[path][0]), texts[path][1])
		}
	}
	for _, r := range s.Nodes {
		var slow time.Duration
		by, elsewhere, at := 0, 0, new(Member)
		for _, v := range s.witnesses(r.Name) {
			if v.by.Summary && v.State == Alive && v.RoundTrip > 20*time.Millisecond {
				slow, by = max(slow, v.RoundTrip), by+1
			}
			if v.Names.IsValid() {
				elsewhere, at = elsewhere+1, v.Member
			}
		}
		others := s.answered
		if r.Err == nil {
			others--
		}
		if elsewhere > 0 && elsewhere == others {
			const what = "says that it lives at %v, and nobody reaches it there. Others have found it at %v"
			note(isUnmet, r.Name, "", fmt.Sprintf(what, at.Names, at.Addr),
				"correct its Advertise, or leave it out if no address is mapped: some nodes may not find it")
		}
		if by > len(s.Nodes)/2 {
			note(isSlow, r.Name, "", fmt.Sprintf("takes up to %s to answer, and others do not", Short(slow)),
				"the path to it is slow, or its processor is busy")
		}
	}
}

// compareNodes finds out what differs, and should not.
func (c *Cluster) compareNodes(note noter) {
	differ := func(name, do string, text func(*Answer) string) {
		who := map[string][]string{}
		for i := range c.Nodes {
			if r := &c.Nodes[i]; r.Err == nil {
				who[text(&r.Answer)] = add(who[text(&r.Answer)], r.Name)
			}
		}
		if len(who) < 2 {
			return
		}
		texts := slices.SortedFunc(maps.Keys(who), func(a, b string) int {
			return cmp.Or(cmp.Compare(len(who[b]), len(who[a])), cmp.Compare(a, b))
		})
		usual := texts[0]
		for _, t := range texts[1:] {
			for _, member := range who[t] {
				what := fmt.Sprintf("%s is %s, and %s at %s", name, orNone(t), orNone(usual), some(who[usual]))
				note(differs, member, name, what, do)
			}
		}
	}
	differ("Voters", "give all nodes the same, by Node.ChangeVoters: others do not count their votes",
		func(a *Answer) string { return strings.Join(a.Voters, " ") })
	differ("the list of keys", "bring the same file to all nodes", func(a *Answer) string { return strings.Join(a.Keys, " ") })
	settings := map[string]bool{}
	for _, r := range c.Nodes {
		for name := range r.Settings {
			settings[name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		differ(name, "give all nodes the same", func(a *Answer) string { return a.Settings[name] })
	}
	var ahead []time.Duration
	for _, r := range c.Nodes {
		if r.Err == nil {
			ahead = append(ahead, r.Ahead)
		}
	}
	slices.Sort(ahead)
	for _, r := range c.Nodes {
		if r.Err != nil {
			continue
		}
		if off := r.Ahead - ahead[len(ahead)/2]; off.Abs() > maxAhead {
			way := map[bool]string{true: "ahead", false: "behind"}[off > 0]
			note(differs, r.Name, "clock", fmt.Sprintf("its clock is %s %s", Short(off.Abs()), way), "let its host follow a time server")
		}
	}
}

func orNone(text string) string {
	if text == "" {
		return "empty"
	}
	return logs.Word(text)
}
