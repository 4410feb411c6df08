package sim

import (
	"io"
	"slices"
	"syscall"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// A disturbance is a fault in front of a live process that makes it look crashed: its connections end or are refused, and it may
// receive nothing. What it sends still arrives.
type disturbance struct {
	began, until time.Duration
	deaf         []string // the nodes that receive nothing
	closes       bool     // connections are closed with FIN
}

// toleratedDisturbance is how long disturbances may last with the default timing, without a false positive.
const toleratedDisturbance = 3 * time.Second

// disturb records a disturbance, and adds its faults for all that is sent to the deaf nodes.
func (c *Cluster) disturb(d disturbance, lasts time.Duration, faults ...network.Fault) {
	d.began, d.until = c.Now(), c.Later(lasts)
	c.disturbances = append(c.disturbances, d)
	for _, f := range faults {
		f.Between = func(_, to *network.Host) bool { return slices.Contains(d.deaf, to.Name) }
		c.After(lasts, c.Break(f))
		c.faults[len(c.faults)-1].disturbance = true
	}
}

func (c *Cluster) doReject(a *Action) error {
	c.disturb(disturbance{deaf: c.choose(a.Who, nil)}, a.For, network.Fault{Lose: 1, Refuse: true})
	return nil
}

func (c *Cluster) doProxy(a *Action) error {
	c.disturb(disturbance{deaf: c.choose(a.Who, nil), closes: true}, a.For,
		network.Fault{Lose: 1, Only: network.Packets}, network.Fault{Refuse: true, Only: network.Streams})
	return c.running(&Action{Who: a.Who}, func(p *process) {
		p.host.Interrupt(io.EOF, func(_ *network.Host, inbound bool) bool { return inbound })
	})
}

func (c *Cluster) doReset(a *Action) error {
	c.disturb(disturbance{}, 0)
	told := c.choose(a.Whom, a.Who)
	return c.running(a, func(p *process) {
		p.host.Interrupt(syscall.ECONNRESET, func(end *network.Host, _ bool) bool { return slices.Contains(told, end.Name) })
	})
}

func (c *Cluster) doClose(a *Action) error {
	c.disturb(disturbance{closes: true}, 0)
	return c.running(a, func(p *process) { p.host.Interrupt(io.EOF, func(*network.Host, bool) bool { return true }) })
}

// onlyBrieflyDisturbed reports whether nothing but crashes and brief disturbances can have caused a suspicion that ends now.
// Disturbances count as one unless the cluster had five periods between them to recover. While several nodes are deaf, their
// packets to each other do not arrive. Nothing is promised then if connections are closed or processes crash as well.
func (c *Cluster) onlyBrieflyDisturbed() bool {
	s, lan := c.settings, LAN()
	lan.QuorumTimeout, lan.PushPullInterval = s.QuorumTimeout, s.PushPullInterval
	if s.GossipIntervals != lan.GossipIntervals || s.ForgivenPause != 0 || s.Memberlist || c.attacker.lies > 0 {
		return false
	}
	since := c.Now() - c.patience()
	if slices.ContainsFunc(c.faults, func(f *fault) bool { return !f.disturbance && (f.until == notYet || f.until >= since) }) ||
		slices.ContainsFunc(c.processes, func(p *process) bool { return p.pauses > 0 || p.resumed > max(0, since) }) {
		return false
	}
	var episode disturbance
	for i, d := range c.disturbances {
		if i == 0 || d.began > episode.until+5*s.ProbeInterval {
			episode = disturbance{began: d.began}
		}
		episode.until, episode.closes = max(episode.until, d.until), episode.closes || d.closes
		episode.deaf = slices.Compact(append(episode.deaf, d.deaf...))
		unheard := len(episode.deaf) > 1 && (episode.closes || c.crashedSince(episode.began))
		if episode.until >= since && (episode.until-episode.began > toleratedDisturbance || unheard) {
			return false
		}
	}
	return true
}

func (c *Cluster) crashedSince(at time.Duration) bool {
	return slices.ContainsFunc(c.processes, func(p *process) bool { return p.ended >= at })
}
