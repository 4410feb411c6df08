package diagnosis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport/network"
)

// A truth is an injected fault. Want has the kinds that name it, and Also those that are true consequences of it.
type truth struct {
	Name       string
	Hosts      []string
	Want, Also string
	Optional   bool // it need not be reported
}

// A situation is what one seed has drawn.
type situation struct {
	Seed         uint64
	Row, Detail  string
	IsGossip     bool
	Size         int
	Host, Target string
	Truths       []truth
}

var (
	operations = []string{"rolling restart", "scale-up", "scale-down", "redeployment"}
	passing    = []string{"crash", "host down", "pause", "partition", "link", "one-way link", "rejected link", "inbound", "outbound",
		"UDP at host", "TCP at host", "MTU at host", "slow host", "lossy host"}
	local   = append(slices.Clone(passing), "timing", "key", "advertise", "starved")
	lasting = append(slices.Clone(local), "UDP everywhere", "MTU everywhere", "two sites")
	rows    = strings.Fields("healthy operation operation lasting lasting lasting lasting lasting lasting begins ends ends two two")
)

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func seconds(r *rand.Rand, from, to float64) time.Duration {
	return time.Duration((from + r.Float64()*(to-from)) * float64(time.Second))
}

const doubts = "false positive,suspected while running"

func starvation(host string) truth {
	return truth{Name: "starved", Hosts: []string{host}, Want: "process stalling,process unresponsive", Also: "high latency," + doubts}
}

// inject begins a fault at host v, or between v and p.
func (w *world) inject(r *rand.Rand, name, v, p string) (t truth, heal func()) {
	const silence = "partition,host unreachable,node isolated"
	t = truth{Name: name, Hosts: []string{v}}
	var heals []func()
	until := func(heal func()) { heals = append(heals, heal) }
	between := func(these, those []string) {
		for _, a := range these {
			for _, b := range those {
				until(w.Cut(link{From: a, To: b}))
			}
		}
	}
	restart := func(s settings) { w.stop(v, true); w.start(v, s) }
	switch name {
	case "crash":
		t.Want = "process exited"
		w.stop(v, false)
		until(func() { w.start(v, settings{}) })
	case "host down":
		t.Want = "host unreachable"
		until(w.Cut(link{To: v}))
		w.stop(v, false)
		until(func() { w.start(v, settings{}) })
	case "pause":
		t.Want, t.Also = "process unresponsive", doubts
		w.Pause(v)
		until(func() { w.Pause() })
	case "partition":
		all := slices.Clone(w.names)
		r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		k := 1 + r.IntN(len(all)/2)
		t.Hosts, t.Want, t.Also = all, silence, "two-way block,path blocked,"+doubts
		between(all[:k], all[k:])
	case "two sites": // n00 is a witness that reaches both
		t.Hosts, t.Want, t.Also = w.names[1:], "two-way block,path blocked", "split brain,"+doubts
		between(w.names[1:1+len(w.names)/2], w.names[1+len(w.names)/2:])
	case "link":
		t.Hosts, t.Want = []string{v, p}, "two-way block,path blocked"
		until(w.Cut(link{From: v, To: p}))
	case "one-way link":
		t.Hosts, t.Want = []string{v, p}, "one-way block,path blocked"
		until(w.Cut(link{From: v, To: p, OneWay: true}))
	case "rejected link":
		t.Hosts, t.Want, t.Also = []string{v, p}, "connections refused", doubts
		until(w.Cut(link{From: v, To: p, Only: nektontest.UDP}))
		until(w.Break(link{From: v, To: p}, network.Fault{Refuse: true}))
	case "inbound":
		t.Want, t.Also = "one-way block,"+silence, "path blocked,"+doubts
		until(w.Cut(link{To: v, OneWay: true}))
	case "outbound":
		t.Want, t.Also = "one-way block,"+silence, "path blocked,"+doubts
		until(w.Cut(link{From: v, OneWay: true}))
	case "UDP at host":
		t.Want, t.Also = "UDP blocked", doubts
		until(w.Cut(link{To: v, Only: nektontest.UDP}))
	case "TCP at host":
		t.Want = "TCP blocked"
		until(w.Cut(link{To: v, Only: nektontest.TCP}))
	case "MTU at host":
		t.Want = "MTU black hole"
		until(w.LimitMTU(link{To: v}, 1000))
	case "UDP everywhere":
		t.Hosts, t.Want, t.Also = w.names, "UDP blocked", doubts
		until(w.Cut(link{Only: nektontest.UDP}))
	case "MTU everywhere":
		t.Hosts, t.Want = w.names, "MTU black hole"
		until(w.LimitMTU(link{}, 1000))
	case "slow host":
		t.Want, t.Optional = "high latency", true
		d := seconds(r, 0.03, 0.09)
		until(w.Delay(link{To: v}, d, d))
	case "lossy host":
		t.Want, t.Optional = doubts, true
		until(w.Drop(link{To: v}, 0.05+0.25*r.Float64()))
	case "starved":
		t = starvation(v)
		w.starve(v, seconds(r, 0.5, 3.5))
	case "timing":
		t.Want = "configuration mismatch"
		restart(settings{timing: nekton.Timing{ProbeInterval: 2 * time.Second}})
	case "key":
		t.Want = "key or cluster mismatch,traffic rejected"
		restart(settings{keys: otherKey()})
	case "advertise":
		t.Want = "wrong advertise address"
		restart(settings{advertise: "10.0.9.9:7946"})
	}
	return t, func() {
		for _, heal := range heals {
			heal()
		}
	}
}

// operate changes one node after the other, gracefully, until done is closed.
func (w *world) operate(r *rand.Rand, name string, others []string, done chan struct{}) {
	for i, old := range others {
		isFixed := slices.Contains(w.voters, old) || old < nameOf(3)
		switch {
		case name == "rolling restart":
			w.stop(old, true)
			time.Sleep(seconds(r, 0, 4))
			w.start(old, settings{})
		case name != "scale-down":
			w.Host(nameOf(50 + i))
			w.setNames(append(w.names, nameOf(50+i)))
			w.start(nameOf(50+i), settings{})
		}
		if !isFixed && (name == "scale-down" || name == "redeployment") {
			w.stop(old, true)
			w.Cut(link{To: old})
			w.setNames(slices.DeleteFunc(w.names, func(n string) bool { return n == old }))
		}
		select {
		case <-done:
			return
		case <-time.After(seconds(r, 0.3, 4)):
		}
	}
}

// draw plays the situation of a seed, and returns the problems that doctor finds.
func draw(t *testing.T, seed uint64) (s situation, found []report.Finding) {
	r := rand.New(rand.NewPCG(seed, 1))
	s = situation{Seed: seed, Row: pick(r, rows...), IsGossip: r.IntN(2) == 0, Size: pick(r, 3, 3, 5, 5, 5, 7, 7, 9, 12, 16, 24)}
	voters := pick(r, 0, 3, 5)
	if s.IsGossip && voters == 0 {
		voters = s.Size
	}
	if s.Row == "two" {
		s.Size = max(s.Size, 5)
	}
	play(t, s.IsGossip, s.Size, voters, func(w *world) {
		hosts := slices.Clone(w.names)
		r.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
		s.Target, hosts = hosts[0], hosts[1:]
		s.Host = pick(r, s.Target, "laptop")
		inject := func(name string, i int) func() {
			if name == "MTU everywhere" {
				s.Host = s.Target
			}
			if name == "starved" && s.Row == "lasting" && r.IntN(3) == 0 {
				s.Target = hosts[i]
			}
			truth, heal := w.inject(r, name, hosts[i], pick(r, append(slices.Clone(hosts[max(1, len(hosts)/2):]), s.Target)...))
			truth.Optional = truth.Optional || s.Row == "begins" || s.Row == "ends"
			s.Truths = append(s.Truths, truth)
			return heal
		}
		done, ended := make(chan struct{}), make(chan struct{})
		meanwhile, lead := func() {}, seconds(r, 20, 60)
		switch s.Row {
		case "operation":
			s.Detail, lead = pick(r, operations...), seconds(r, 0, min(10, float64(s.Size)))
			meanwhile = func() { w.operate(r, s.Detail, hosts, done) }
		case "lasting":
			inject(pick(r, lasting...), 0)
		case "two":
			a, b := pick(r, local...), pick(r, local...)
			for a == b || a == "partition" || b == "partition" {
				a, b = pick(r, local...), pick(r, local...)
			}
			inject(a, 0)
			time.Sleep(seconds(r, 0, 10))
			inject(b, 1)
		case "begins":
			at := seconds(r, -5, 1)
			s.Detail, lead = fmt.Sprint("at ", at), 5*time.Second
			meanwhile = func() { time.Sleep(lead + at); inject(pick(r, passing...), 0) }
		case "ends":
			at, heal := seconds(r, -1, 11), inject(pick(r, passing...), 0)
			s.Detail = fmt.Sprint("at ", at)
			meanwhile = func() { time.Sleep(lead + at); heal() }
		}
		go func() { defer close(ended); meanwhile() }()
		time.Sleep(lead)
		found = w.doctor(w.client(s.Host, s.Target))
		close(done)
		<-ended
	})
	return s, found
}
