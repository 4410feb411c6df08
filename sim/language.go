package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/transport/network"
	"github.com/nekton-go/nekton/types"
)

// A form is one kind of line: what it looks like, what it means, and what it does.
type form struct {
	text, means string
	do          func(c *Cluster, a *Action) error
	// lacks is for lines that begin with expect. It returns what is not as the line says; empty if all is.
	lacks func(c *Cluster, a *Action) string
}

// forms are all kinds of lines.
func forms() []form {
	return []form{
		{text: "seed NUMBER", means: "seeds all random choices; the same seed gives the same run", do: (*Cluster).doSeed},
		{text: "tell NAME", means: "sets what the trace shows from now on: packets, events or nothing", do: (*Cluster).doTell},
		{text: "set NAME VALUE",
			means: "sets a field of sim.Settings, before the first start; Cluster can also be set later", do: (*Cluster).doSet},
		{text: "start WHO [through WHOM] [over TIME]",
			means: "starts nodes that are not running; their seeds are WHOM, or the first node of the scenario", do: (*Cluster).doStart},
		{text: "restart WHO [over TIME] [every GAP]", means: "kills processes and starts them again at once", do: (*Cluster).doRestart},
		{text: "move WHO [over TIME]", means: "restarts processes at new addresses", do: (*Cluster).doMove},
		{text: "twin WHO",
			means: "starts a second process with the same name at another address; the first keeps running", do: (*Cluster).doTwin},
		{text: "kill WHO", means: "crashes processes; their hosts stay up and refuse connections", do: (*Cluster).doKill},
		{text: "poweroff WHO", means: "powers off hosts, which stop responding", do: (*Cluster).doPowerOff},
		{text: "leave WHO [over TIME]", means: "shuts nodes down gracefully", do: (*Cluster).doLeave},
		{text: "pause WHO for TIME [every GAP]", means: "pauses processes, as SIGSTOP does", do: (*Cluster).doPause},
		{text: "stall WHO for TIME [every GAP]",
			means: "blocks processes in the middle of a probe, as the anomalies of the Lifeguard paper do; their timers expire meanwhile",
			do:    (*Cluster).doStall},
		{text: "clock WHO ahead MORE", means: "moves wall clocks forward, or back if MORE is negative", do: (*Cluster).doClock},

		{text: "cut WHO to WHOM [for TIME] [every GAP]", means: "drops all traffic in one direction", do: (*Cluster).doCut},
		{text: "split WHO from WHOM [for TIME] [every GAP]", means: "drops all traffic in both directions", do: (*Cluster).doSplit},
		{text: "partition WHO from WHOM [for TIME] [every GAP]", means: "is the same as split", do: (*Cluster).doSplit},
		{text: "partition WHO to WHOM [for TIME] [every GAP]", means: "is the same as cut", do: (*Cluster).doCut},
		{text: "block NAME [from WHO] [to WHOM] [for TIME]",
			means: "drops packets (UDP), streams (TCP) or entry (UDP and new TCP connections, as an ingress firewall does)", do: (*Cluster).doBlock},
		{text: "refuse WHO to WHOM [for TIME] [every GAP]", means: "refuses TCP connections in one direction; UDP still works",
			do: (*Cluster).doRefuse},
		{text: "lose SHARE [from WHO] [to WHOM] [for TIME]", means: "drops a share of UDP packets and TCP segments", do: (*Cluster).doLose},
		{text: "repeat SHARE [from WHO] [to WHOM] [for TIME]", means: "duplicates a share of UDP packets", do: (*Cluster).doRepeat},
		{text: "delay MORE [from WHO] [to WHOM] [for TIME]", means: "delays UDP and TCP traffic by a random time of up to MORE",
			do: (*Cluster).doDelay},
		{text: "attack WHO with NAME for TIME [every GAP]",
			means: "sends forged packets: replays, strangers (nonexistent members) or lies (false updates)",
			do:    (*Cluster).doAttack},
		{text: "reset WHO [at WHOM] [every GAP]",
			means: "resets the nodes' TCP connections; with WHOM, only at those ends, as when a keep-alive is rejected", do: (*Cluster).doReset},
		{text: "close WHO [every GAP]", means: "closes the nodes' TCP connections with FIN, as a middlebox would", do: (*Cluster).doClose},
		{text: "reject WHO for TIME [every GAP]",
			means: "makes a firewall REJECT all inbound TCP and UDP; outbound packets still arrive", do: (*Cluster).doReject},
		{text: "proxy WHO restarts for TIME [every GAP]",
			means: "restarts a proxy for inbound TCP and UDP: it closes its connections and refuses new ones", do: (*Cluster).doProxy},
		{text: "heal", means: "ends all network faults, and all commands that repeat every GAP", do: (*Cluster).doHeal},

		{text: "voters WHO", means: "sets the voters for quorum, also on nodes that start later", do: (*Cluster).doVoters},
		{text: "change voters to WHOM [by WHO]",
			means: "changes the voters of the whole cluster, one at a time, through the first running node of WHO", do: (*Cluster).doChange},
		{text: "publish WHO KEY [of NUMBER]", means: "sets a new metadata value; NUMBER is its size in bytes", do: (*Cluster).doPublish},
		{text: "delete WHO KEY", means: "deletes a metadata value", do: (*Cluster).doDelete},

		{text: "wait TIME", means: "advances virtual time", do: func(c *Cluster, a *Action) error { return c.pass(a.For) }},
		{text: "calm",
			means: "heals, starts the first node if it is down, and expects the cluster to converge and go idle", do: (*Cluster).doCalm},
		{text: "expect agreed [within TIME]", means: "every running node sees exactly the running nodes as alive",
			lacks: (*Cluster).lacksAgreement},
		{text: "expect WHO hold WHOM STATE [within TIME]",
			means: "WHO see WHOM as alive or suspect (either: listed), or as dead, left or unknown (any: gone)", lacks: (*Cluster).lacksState},
		{text: "expect WHO read WHOM KEY [within TIME]",
			means: "WHO have the latest value of WHOM's metadata key", lacks: (*Cluster).lacksReading},
		{text: "expect WHO in majority [within TIME]", means: "Node.InMajority is true: the nodes have quorum",
			lacks: func(c *Cluster, a *Action) string { return c.lacksMajority(a, true) }},
		{text: "expect WHO out of majority [within TIME]", means: "Node.InMajority is false: use this to time the loss of quorum",
			lacks: func(c *Cluster, a *Action) string { return c.lacksMajority(a, false) }},
		{text: "expect WHO in quorum [within TIME]", means: "for the legacy API, package gossip: the status is UP",
			lacks: func(c *Cluster, a *Action) string { return c.lacksStatus(a, types.NODE_STATUS_UP) }},
		{text: "expect WHO out of quorum [within TIME]",
			means: "for the legacy API: the status is NOT_IN_QUORUM, which follows InMajority after QuorumTimeout (1m)",
			lacks: func(c *Cluster, a *Action) string { return c.lacksStatus(a, types.NODE_STATUS_NOT_IN_QUORUM) }},
		{text: "expect WHO have voters WHOM [within TIME]", means: "WHO have exactly WHOM as their voter list", lacks: (*Cluster).lacksVoters},
		{text: "expect no deaths [among WHO]",
			means: "no false positives so far: none of WHO has declared another one dead while it was running", lacks: (*Cluster).lacksPeace},
	}
}

// Language returns the reference of all scenario commands. Words in capitals are arguments, and parts in brackets are optional:
//
//	WHO, WHOM        a   a,b   n0..n9   all   others
//	TIME, GAP, MORE  300ms   5s   1h30m
//	SHARE            20%
func Language() string {
	var b strings.Builder
	for _, f := range forms() {
		fmt.Fprintf(&b, "  %s\n    \t%s\n", f.text, f.means)
	}
	return b.String()
}

// Do runs one command, formatted as by fmt.Sprintf. The error reports an invalid command, an unmet expectation, or a *[Violation].
func (c *Cluster) Do(line string, args ...any) error {
	a, err := Parse(fmt.Sprintf(line, args...))
	if err != nil {
		return err
	}
	return c.do(a)
}

func (c *Cluster) do(a Action) error {
	switch {
	case a.form.lacks != nil:
		return c.expect(&a)
	case a.Every > 0:
		return c.again(a, c.era)
	}
	return a.form.do(c, &a)
}

// again does an action now, and every so often until heal.
func (c *Cluster) again(a Action, era int) error {
	if c.era != era {
		return nil
	}
	c.After(a.Every, func() { _ = c.again(a, era) }) // it went well once
	return a.form.do(c, &a)
}

// expect waits until a line is true.
func (c *Cluster) expect(a *Action) error {
	for end := c.Later(a.For); ; {
		lack := cmp.Or(c.misnamed(a), a.form.lacks(c, a))
		if lack == "" {
			return c.Err()
		}
		if c.Now() >= end {
			return fmt.Errorf("%v: %s", a, lack)
		}
		if err := c.pass(min(10*time.Millisecond, end-c.Now())); err != nil {
			return err
		}
	}
}

// pass lets time pass, and stops soon after a law is broken, or when the run has to end.
func (c *Cluster) pass(d time.Duration) error {
	for end := c.Later(d); c.Now() < end && c.Err() == nil; {
		if err := c.RunContext(c.ctx, min(time.Second, end-c.Now())); err != nil {
			return err
		}
	}
	return c.Err()
}

func (c *Cluster) doSeed(a *Action) error {
	c.chance.Seed(uint64(a.Number), 0)
	return nil
}

func (c *Cluster) doTell(a *Action) error {
	c.tells = a.Key
	if a.Key != "packets" && a.Key != "events" && a.Key != "nothing" {
		return fmt.Errorf("%v: want packets, events or nothing", a)
	}
	return nil
}

func (c *Cluster) doSet(a *Action) error {
	if len(c.processes) > 0 && a.Key != "Cluster" {
		return fmt.Errorf("%v: must come before the first start", a) // laws need one pace for all
	}
	return c.settings.set(a.Key, a.Value)
}

// each does something to each of the nodes that are meant, evenly over a time.
func (c *Cluster) each(a *Action, do func(name string) error) error {
	who := c.choose(a.Who, nil)
	for i, name := range who {
		if err := c.ctx.Err(); err != nil {
			return err
		}
		if i > 0 && a.For > 0 {
			c.After(a.For*time.Duration(i)/time.Duration(len(who)), func() { _ = do(name) })
		} else if err := do(name); err != nil {
			return err
		}
	}
	return nil
}

// begin does the same to nodes that start, now or later.
func (c *Cluster) begin(a *Action, start func(name string) error) error {
	for _, name := range c.choose(a.Who, nil) {
		c.called[name] = true
	}
	return c.each(a, start)
}

// running does something to the processes that run of the nodes that are meant.
func (c *Cluster) running(a *Action, do func(p *process)) error {
	return c.each(a, func(name string) error {
		p := c.latest(name)
		if p == nil {
			return fmt.Errorf("%s was never started", name)
		}
		if p.runs() {
			do(p)
		}
		return nil
	})
}

func (c *Cluster) doStart(a *Action) error {
	var through []string
	if a.Whom != nil {
		through = c.choose(a.Whom, a.Who)
	}
	return c.begin(a, func(name string) error {
		if c.Running(name) {
			return nil
		}
		return c.start(name, through)
	})
}

func (c *Cluster) doRestart(a *Action) error {
	return c.begin(a, func(name string) error {
		if p := c.latest(name); p != nil {
			p.kill()
		}
		return c.start(name, nil)
	})
}

func (c *Cluster) doMove(a *Action) error {
	return c.begin(a, func(name string) error {
		if p := c.latest(name); p != nil {
			p.kill()
		}
		c.move(name)
		return c.start(name, nil)
	})
}

func (c *Cluster) doTwin(a *Action) error {
	return c.running(a, func(p *process) {
		twins := slices.DeleteFunc(slices.Clone(c.lives[p.name]), func(q *process) bool { return !q.runs() })
		if p.name == c.names[0] || len(twins) > 1 {
			return // two seeds, each of which holds itself for the only one, do not meet
		}
		c.Run(time.Millisecond) // a process that starts in the same one has the same identity
		c.move(p.name)
		_ = c.start(p.name, nil) // the address is free
	})
}

func (c *Cluster) doKill(a *Action) error { return c.running(a, (*process).kill) }

func (c *Cluster) doPowerOff(a *Action) error {
	return c.each(a, func(name string) error {
		p := c.latest(name)
		if p == nil {
			return fmt.Errorf("%s was never started", name)
		}
		p.powerOff() // also if the process has ended before
		return nil
	})
}

func (c *Cluster) doPause(a *Action) error {
	return c.running(&Action{Who: a.Who}, func(p *process) { p.pause(a.For) })
}

func (c *Cluster) doStall(a *Action) error {
	return c.running(&Action{Who: a.Who}, func(p *process) { p.stall(a.For) })
}

func (c *Cluster) doClock(a *Action) error {
	return c.running(a, func(p *process) { p.ahead, p.hindered = p.ahead+a.By, c.Now() })
}

func (c *Cluster) doLeave(a *Action) error {
	return c.running(a, func(p *process) { c.Leave(p.name, 10*time.Second) })
}

// ways returns a function that reports whether a packet goes from some nodes to others.
func ways(from, to []string) func(x, y *network.Host) bool {
	sources, targets := map[string]bool{}, map[string]bool{}
	for _, name := range from {
		sources[name] = true
	}
	for _, name := range to {
		targets[name] = true
	}
	return func(x, y *network.Host) bool { return sources[x.Name] && targets[y.Name] }
}

// worsen adds a fault to the network, for the ways that are meant.
func (c *Cluster) worsen(a *Action, f network.Fault) error {
	if a.Who != nil || a.Whom != nil {
		f.Between = ways(c.choose(a.Who, a.Whom), c.choose(a.Whom, a.Who))
	}
	c.breakFor(f, a.For)
	return nil
}

// breakFor makes the network worse, for a while or until heal.
func (c *Cluster) breakFor(f network.Fault, d time.Duration) {
	if mend := c.Break(f); d > 0 {
		c.After(d, mend)
	}
}

func (c *Cluster) doCut(a *Action) error { return c.worsen(a, network.Fault{Lose: 1}) }

func (c *Cluster) doSplit(a *Action) error {
	there := ways(c.choose(a.Who, a.Whom), c.choose(a.Whom, a.Who))
	c.breakFor(network.Fault{Lose: 1, Between: func(x, y *network.Host) bool { return there(x, y) || there(y, x) }}, a.For)
	return nil
}

func (c *Cluster) doBlock(a *Action) error {
	only, ok := map[string]network.Traffic{"packets": network.Packets, "streams": network.Streams, "entry": network.Entry}[a.Key]
	if !ok {
		return fmt.Errorf("%v: want packets, streams or entry", a)
	}
	return c.worsen(a, network.Fault{Lose: 1, Only: only})
}

func (c *Cluster) doRefuse(a *Action) error {
	return c.worsen(a, network.Fault{Lose: 1, Only: network.Streams, Refuse: true})
}

func (c *Cluster) doLose(a *Action) error   { return c.worsen(a, network.Fault{Lose: a.Share}) }
func (c *Cluster) doRepeat(a *Action) error { return c.worsen(a, network.Fault{Repeat: a.Share}) }
func (c *Cluster) doDelay(a *Action) error  { return c.worsen(a, network.Fault{Delay: a.By}) }

func (c *Cluster) doHeal(*Action) error {
	c.era++
	for _, f := range c.faults {
		f.end(c.Now())
	}
	return nil
}

func (c *Cluster) doVoters(a *Action) error {
	c.voters.config = slices.Clone(c.choose(a.Who, nil))
	c.tellVoters()
	return nil
}

func (c *Cluster) doPublish(a *Action) error {
	return c.running(a, func(p *process) {
		if !slices.Contains(c.keys, a.Key) {
			c.keys = append(c.keys, a.Key)
		}
		c.owners[owned{p.name, a.Key}] = nil
		c.serial++
		c.changed[c.serial] = c.Now()
		value := []byte(strconv.Itoa(c.serial) + " ")
		size := max(0, min(a.Number, store.DefaultMaxValue+1)) // no node takes that, or more
		value = append(value, make([]byte, max(0, size-len(value)))...)
		p.do(func(now time.Duration) { c.owners[owned{p.name, a.Key}] = p.node.Publish(now, a.Key, value) })
	})
}

func (c *Cluster) doDelete(a *Action) error {
	return c.running(a, func(p *process) {
		p.do(func(now time.Duration) { p.node.Delete(now, a.Key) })
	})
}
