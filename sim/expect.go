package sim

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// Agreed reports whether the cluster has converged: every running node sees exactly the running nodes as alive. Nodes that are leaving
// do not count as running.
func (c *Cluster) Agreed() bool { return c.lacksAgreement(nil) == "" }

func (c *Cluster) lacksAgreement(*Action) string {
	up := c.up()
	if len(up) == 0 {
		return "no node is running"
	}
	for _, p := range up {
		alive := 0
		for m := range p.node.Members() {
			if q := c.latest(m.Name); m.State.Live() && (q == nil || !q.up() || m.State != member.Alive || m.Addr != q.host.Addr) {
				return fmt.Sprintf("%s sees %s as %v at %v", p.name, m.Name, m.State, m.Addr)
			}
			if m.State.Live() {
				alive++
			}
		}
		if alive != len(up) {
			return fmt.Sprintf("%s sees %d members as alive, want %d", p.name, alive, len(up))
		}
	}
	return ""
}

// misnamed says that a line names a node that no other line starts. What is expected of such a node would always hold.
func (c *Cluster) misnamed(a *Action) string {
	for _, names := range [][]string{a.Who, a.Whom} {
		for _, name := range names {
			if !c.called[name] && !several(names) {
				return name + " was never started"
			}
		}
	}
	return ""
}

// witnesses calls lacks for the nodes that a line names, and returns the first answer that is not
// empty. Nodes that do not run are left out, but one has to run.
func (c *Cluster) witnesses(a *Action, lacks func(p *process) string) string {
	heard := false
	for _, name := range c.choose(a.Who, a.Whom) {
		p := c.latest(name)
		if p == nil || !p.up() {
			continue
		}
		heard = true
		if lack := lacks(p); lack != "" {
			return fmt.Sprintf("%s %s", name, lack)
		}
	}
	if !heard {
		return "none of these nodes is running"
	}
	return ""
}

// pairs does the same for each pair of nodes that a line names. A node is only asked about itself if the line names nobody else.
func (c *Cluster) pairs(a *Action, lacks func(p *process, of string) string) string {
	whom := c.choose(a.Whom, a.Who)
	itself := len(whom) == 1 && slices.Equal(whom, c.choose(a.Who, a.Whom))
	return c.witnesses(a, func(p *process) string {
		for _, of := range whom {
			if c.latest(of) == nil {
				return fmt.Sprintf("cannot know %s, which was never started", of)
			}
			if lack := lacks(p, of); lack != "" && (p.name != of || itself) {
				return lack
			}
		}
		return ""
	})
}

func (c *Cluster) lacksState(a *Action) string {
	return c.pairs(a, func(p *process, of string) string {
		m, _ := p.node.Member(of)
		if a.Value == m.State.String() || a.Value == "listed" && m.State.Live() || a.Value == "gone" && !m.State.Live() {
			return ""
		}
		return fmt.Sprintf("sees %s as %v", of, m.State)
	})
}

func (c *Cluster) lacksReading(a *Action) string {
	published := false
	for _, name := range c.choose(a.Whom, a.Who) {
		refused, ever := c.owners[owned{name, a.Key}]
		if published = published || ever; refused != nil {
			return fmt.Sprintf("%s could not publish %s: %v", name, a.Key, refused)
		}
	}
	if !published {
		return fmt.Sprintf("key %s of %s was never published", a.Key, cmp.Or(short(a.Whom), "all"))
	}
	return c.lacksValue(a)
}

func (c *Cluster) lacksValue(a *Action) string {
	return c.pairs(a, func(p *process, of string) string {
		owner := c.latest(of)
		if p.read(of, a.Key) == owner.read(of, a.Key) {
			return ""
		}
		return fmt.Sprintf("has version %d of key %s of %s, want %d", p.read(of, a.Key), a.Key, of, owner.read(of, a.Key))
	})
}

// read is the number in a node's copy of a value of another; 0: none.
func (p *process) read(of, key string) int {
	value, _ := p.node.Value(of, key)
	text, _, _ := strings.Cut(string(value), " ")
	serial, _ := strconv.Atoi(text) // without a value it is 0
	return serial
}

func (c *Cluster) lacksStatus(a *Action, want types.NodeStatus) string {
	return c.witnesses(a, func(p *process) string {
		switch status := p.node.Status(); {
		case status == want:
			return ""
		case status == types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM && want == types.NODE_STATUS_NOT_IN_QUORUM:
			return fmt.Sprintf(`is %v: the legacy status waits for QuorumTimeout (%v); to test Node.InMajority, write "out of majority"`,
				status, c.settings.QuorumTimeout)
		default:
			return fmt.Sprintf("is %v", status)
		}
	})
}

func (c *Cluster) lacksMajority(a *Action, want bool) string {
	return c.witnesses(a, func(p *process) string {
		if p.inMajority != want {
			return fmt.Sprintf("has InMajority %v", p.inMajority)
		}
		return ""
	})
}

func (c *Cluster) lacksPeace(a *Action) string {
	among := ways(c.choose(a.Who, nil), c.choose(a.Who, nil))
	for _, d := range c.laws.deaths {
		if d.false && among(d.by.host, d.of.host) {
			return fmt.Sprintf("%s declared %s dead at %v", d.by.name, d.of.name, d.at)
		}
	}
	return ""
}

const (
	calmLimit   = 40 * time.Minute // until all agree
	restPeriods = 10               // in which nothing happens then
)

// doCalm expects what has to be true in the end. How long nodes take to find each other again is up
// to chance, because they may try the addresses of dead members first.
func (c *Cluster) doCalm(*Action) error {
	_ = c.doHeal(nil) // never fails
	if len(c.names) > 0 && !c.takesPart(c.names[0]) {
		if err := c.doRestart(&Action{Who: c.names[:1]}); err != nil {
			return err
		}
	}
	period := max(c.settings.ProbeInterval, time.Second)
	began, well := c.Now(), c.Now()
	for c.Now()-well < restPeriods*period { // what is under way ends meanwhile
		if err := c.pass(time.Second / 2); err != nil {
			return err
		}
		if law, lack := c.disorder(); law != "" {
			well = c.Now()
			if well-began > calmLimit {
				return &Violation{law, well, lack}
			}
		}
	}
	if !c.laws.applies("rest") {
		return nil
	}
	return c.rest(restPeriods * period)
}

// disorder returns a law about the end that does not hold yet, and what it lacks.
func (c *Cluster) disorder() (law, lack string) {
	for _, p := range c.processes {
		if p.runs() && (p.pauses > 0 || p != c.latest(p.name)) {
			return "agreement", p.name + " is paused, or has a newer process with the same name"
		}
	}
	if lack := c.lacksAgreement(nil); lack != "" {
		return "agreement", lack
	}
	for _, key := range c.keys {
		if c.settings.Memberlist {
			break // values are the business of the program there
		}
		for _, owner := range c.up() {
			if lack := c.lacksValue(&Action{Whom: []string{owner.name}, Key: key}); lack != "" {
				return "values arrive", lack
			}
		}
	}
	for _, p := range c.up() {
		alive, all := p.majority()
		status := p.node.Status()
		hasQuorum := 2*alive > all && !p.hasRival()
		if all > 0 && (status == types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM || (status == types.NODE_STATUS_UP) != hasQuorum) {
			return "quorum returns", fmt.Sprintf("%s sees %d of %d voters as alive, but is %v", p.name, alive, all, status)
		}
	}
	return "", ""
}

// deserted reports whether there is an address where a node has lived and none lives now. Nodes look
// there from time to time.
func (c *Cluster) deserted() bool {
	inhabited := map[netip.AddrPort]bool{}
	for _, p := range c.up() {
		inhabited[p.host.Addr] = true
	}
	return slices.ContainsFunc(c.processes, func(p *process) bool { return !inhabited[p.host.Addr] })
}

// rest expects silence, but for probes.
func (c *Cluster) rest(span time.Duration) error {
	c.laws.resting = true
	defer func() { c.laws.resting = false }()
	before, dials, began, up := c.Traffic.Packets, c.Traffic.Streams, c.Now(), len(c.up())
	if err := c.pass(span); err != nil {
		return err
	}
	// In each period, each node sends a ping and an ack, a quarter of them twice since round trips vary. Some
	// comparisons of tables come on top.
	pings := 0.0
	if c.settings.ProbeInterval > 0 {
		pings += 1.25 * float64(span) / float64(c.settings.ProbeInterval)
	}
	if c.settings.PushPullInterval > 0 {
		pings += float64(span) / float64(c.settings.PushPullInterval)
	}
	sent, bound := c.Traffic.Packets-before, 2*up*int(pings+2)
	if up > 1 && sent > bound { // a single node looks for the others
		return &Violation{"rest", c.Now(), fmt.Sprintf("%d idle nodes sent %d packets in %v; the limit is %d", up, sent, span, bound)}
	}
	// A cut may hold up the end of an idle stream until now. Then both sides ask whether the other one is there, and open another one in
	// the next period.
	if c.Traffic.Streams > dials && c.ended+c.settings.ProbeInterval < began && len(c.names) == up && !c.settings.Memberlist && !c.deserted() {
		return &Violation{"rest", c.Now(), "a TCP connection was opened although no member has failed"}
	}
	return nil
}
