package chaos

import (
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// A quality says how well one protocol works on one path.
type quality int

const (
	perfect  quality = iota // all arrives, if with latency
	impaired                // some is lost
	dead
)

// A fault is one fault of the network: how to inject it, and what it does to which paths.
type fault struct {
	what     string
	quality  quality
	links    []nektontest.Link
	side     []string // if it is a partition
	stateful bool     // it spares the connections that the other end has dialed
	lossy    bool     // it drops a share of the packets
	apply    func() (undo func())
	undo     func()
}

// onLinks returns the fault that apply injects on each of the links.
func onLinks(what string, q quality, apply func(nektontest.Link) func(), links ...nektontest.Link) *fault {
	return &fault{what: fmt.Sprint(what, " on ", links), quality: q, links: links, apply: func() func() {
		var undos []func()
		for _, l := range links {
			undos = append(undos, apply(l))
		}
		return func() {
			for _, undo := range undos {
				undo()
			}
		}
	}}
}

func (f *fault) String() string { return f.what }

// hits reports whether the fault affects the datagrams that one host sends to another, and the connections that it dials.
func (f *fault) hits(from, to string) (udp, tcp bool) {
	if slices.Contains(f.side, from) != slices.Contains(f.side, to) {
		return true, true
	}
	for _, l := range f.links {
		udp = udp || l.Only != nektontest.TCP && covers(l, from, to)
		tcp = tcp || l.Only != nektontest.UDP && (covers(l, from, to) || !f.stateful && covers(l, to, from))
	}
	return udp, tcp
}

func covers(l nektontest.Link, from, to string) bool {
	matches := func(from, to string) bool { return (l.From == "" || l.From == from) && (l.To == "" || l.To == to) }
	return matches(from, to) || !l.OneWay && matches(to, from)
}

// A path is the network from one machine to another.
type path struct {
	udp, tcp quality // of the datagrams that the first sends, and of the connections that it dials

	lastFault    time.Duration // udp or tcp was not perfect
	lastTCPFault time.Duration // tcp was not perfect
	lastNoUDP    time.Duration // udp was dead; zero if it never was
	lastUnlinked time.Duration // neither protocol was perfect in both directions
	lastSilenced time.Duration // a firewall forgot the open connections
	lastContact  time.Duration // both ran, and some traffic could pass between them, if only through others
}

func (w *world) path(from, to *machine) *path { return &w.paths[from.index][to.index] }

func (w *world) hasUDP(a, b *machine) bool {
	return w.path(a, b).udp == perfect && w.path(b, a).udp == perfect
}

// areLinked reports whether UDP or TCP works in both directions.
func (w *world) areLinked(a, b *machine) bool {
	return w.hasUDP(a, b) || w.path(a, b).tcp == perfect && w.path(b, a).tcp == perfect
}

// eachPath calls f for the paths between different machines.
func (w *world) eachPath(f func(from, to *machine, p *path)) {
	for _, from := range w.machines {
		for _, to := range w.machines {
			if from != to {
				f(from, to, w.path(from, to))
			}
		}
	}
}

// ratePaths derives the quality of all paths from the faults. It needs the world's lock.
func (w *world) ratePaths() {
	w.eachPath(func(from, to *machine, p *path) {
		p.udp, p.tcp = perfect, perfect
		for _, f := range w.faults {
			udp, tcp := f.hits(from.host, to.host)
			if udp {
				p.udp = max(p.udp, f.quality)
			}
			if tcp {
				p.tcp = max(p.tcp, f.quality)
			}
		}
	})
}

func (w *world) inject(f *fault) {
	w.note("network: + %v", f)
	w.change(func() { w.faults = append(w.faults, f); w.ratePaths() })
	f.undo = f.apply()
}

func (w *world) heal(f *fault) {
	w.note("network: - %v", f)
	f.undo()
	w.change(func() { w.faults = slices.DeleteFunc(w.faults, func(o *fault) bool { return o == f }); w.ratePaths() })
}

// silence lets a firewall forget the open connections of a link.
func (w *world) silence(l nektontest.Link) {
	w.note("network: a firewall forgets the connections on %v", l)
	w.change(func() {
		w.lastFault = w.now()
		w.eachPath(func(from, to *machine, p *path) {
			if covers(l, from.host, to.host) {
				p.lastSilenced = w.now()
			}
		})
	})
	w.cluster.Silence(l)
}
