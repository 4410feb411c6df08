package status

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/nekton-go/nekton/report"
)

// A view is a cluster as the page shows it.
type view struct {
	Pause    int64     `json:"pause"`    // ask again after so many milliseconds
	Cluster  string    `json:"cluster"`  // its Config.Cluster
	Quorum   string    `json:"quorum"`   // see report.Cluster.Quorum; empty without voters
	Names    []string  `json:"names"`    // all members
	Nodes    []node    `json:"nodes"`    // those that are drawn
	Broken   []way     `json:"broken"`   // where something does not get through
	Findings []finding `json:"findings"` // what is wrong, the worst first; null: it takes a second look
	Events   []event   `json:"events"`   // the latest first
	Zone     string    `json:"zone"`     // of all times

	from report.Source // that knows the others
	all  *report.Cluster
	at   time.Time
	mute int // how many have not answered
}

// A node is one for package drawing.
type node struct {
	Name  string            `json:"name"`
	Runs  bool              `json:"runs"`
	Note  string            `json:"note"`
	Holds map[string]string `json:"holds"` // whom it does not hold alive; null: it does not tell

	answers bool
	trouble int // how many do not hold it alive, or the other way round
}

// A way leads from one node to another one.
type way struct {
	From string `json:"from"`
	To   string `json:"to"`
}

type finding struct {
	Text string `json:"text"`
	Do   string `json:"do"`
	Of   string `json:"of"`   // the first member that it is about
	Kind string `json:"kind"` // see report.Finding
	Note bool   `json:"note"`
}

type event struct {
	Time string `json:"time"` // in the zone of this host, as in its log and in the stories of members
	Text string `json:"text"`
	Of   string `json:"of"`
}

const (
	mostDrawn  = 200       // nodes; of more, those with trouble are drawn
	mostBroken = 100       // ways: more would hide the nodes
	mostEvents = 100       // the latest
	longGone   = time.Hour // members that have failed earlier are not shown
)

// look makes a view of what all say now. before is the last one; nil: nobody has asked them lately.
func look(all *report.Cluster, before *view) *view {
	now := time.Now()
	v := &view{
		Pause: pause.Milliseconds(), Cluster: all.Nodes[0].Settings["Cluster"], Zone: now.Format("MST"),
		Quorum: all.Quorum(), Events: []event{}, Broken: []way{}, all: all, at: now,
	}
	v.draw()
	if before != nil {
		v.Pause += int64(len(all.Nodes)) * pausePerMember.Milliseconds()
		v.Findings = []finding{}
		for _, f := range all.Findings(before.all) {
			v.Findings = append(v.Findings, finding{f.String(), f.Do, f.Members[0], f.Kind, f.Note})
		}
	}
	history := all.History("")
	for _, m := range slices.Backward(history[max(0, len(history)-mostEvents):]) {
		v.Events = append(v.Events, event{report.Clock(m.Time), m.String(), m.Member})
	}
	return v
}

// draw finds out who believes what of whom.
func (v *view) draw() {
	nodes, current := map[string]*node{}, currentMembers(v.all)
	for i := range v.all.Nodes {
		if r := &v.all.Nodes[i]; r.Err == nil || current[r.Name] {
			v.Names = append(v.Names, r.Name)
			nodes[r.Name] = &node{Name: r.Name, Runs: !errors.Is(r.Err, report.ErrEnded), Note: note(r), answers: r.Err == nil}
		}
	}
	for i := range v.all.Nodes {
		by := &v.all.Nodes[i]
		if by.Err != nil {
			v.mute++
			continue
		}
		n := nodes[by.Name]
		n.Holds = map[string]string{}
		if !by.Summary {
			for _, name := range v.Names {
				if _, known := by.Sees(name); !known {
					n.Holds[name] = "unknown"
				}
			}
		}
		for _, m := range by.Members {
			if nodes[m.Name] == nil {
				continue
			}
			if m.State != report.Alive {
				n.Holds[m.Name] = m.State
			}
			if m.Path.Bad() && nodes[m.Name].answers && len(v.Broken) < mostBroken {
				v.Broken = append(v.Broken, way{by.Name, m.Name})
			}
		}
		for name := range n.Holds {
			n.trouble++
			nodes[name].trouble++
		}
	}
	slices.Sort(v.Names)
	for _, name := range v.Names {
		v.Nodes = append(v.Nodes, *nodes[name])
	}
	if len(v.Nodes) > mostDrawn {
		slices.SortStableFunc(v.Nodes, func(a, b node) int { return cmp.Compare(b.trouble, a.trouble) })
		v.Nodes = v.Nodes[:mostDrawn]
		slices.SortFunc(v.Nodes, func(a, b node) int { return cmp.Compare(a.Name, b.Name) })
	}
}

// others returns the addresses of some who have answered.
func (v *view) others() (addresses []string) {
	for _, r := range v.all.Nodes[1:] {
		if r.Err == nil && len(addresses) < mostOthers {
			addresses = append(addresses, r.Addr.String())
		}
	}
	return addresses
}

// currentMembers returns the members that some node sees as live, or that failed or left recently.
func currentMembers(all *report.Cluster) map[string]bool {
	current := map[string]bool{}
	for i := range all.Nodes {
		for _, m := range all.Nodes[i].Members {
			if m.State != report.Failed && m.State != report.Left || time.Since(m.Since) < longGone {
				current[m.Name] = true
			}
		}
	}
	return current
}

// note says in a word or two why a node tells nothing, or that it is not well.
func note(r *report.Reply) string {
	self, _ := r.Sees(r.Name)
	switch {
	case errors.Is(r.Err, report.ErrEnded):
		return "exited"
	case errors.Is(r.Err, report.ErrSilent):
		return "old version"
	case errors.Is(r.Err, report.ErrWire):
		return "memberlist"
	case r.Err != nil:
		return "no reply"
	case self.Check != "":
		return "unhealthy"
	}
	return ""
}
