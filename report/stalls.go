package report

// This file diagnoses members that are short of CPU, and keeps the other rules from blaming the network for them. A firewall at such a
// member therefore shows only while its process responds within about a second.

import (
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
)

// slowness is the evidence that a member's process waits to run. It comes from both surveys, because such a member may answer only one, and
// fails different tests in each.
type slowness struct {
	// These fields are from the member's own answers, and are zero unless it reports a stall.
	delay time.Duration
	age   time.Duration // of its latest stall; 0 if it does not say

	// These fields count the results of its peers' tests. Those of peers that stall themselves do not count.
	slow, hanging, cut int
	// unexplained counts the hanging tests that a stuck link does not explain. Such a link is silent, and relays keep the member alive.
	unexplained int
}

// maxStarvedSilence is how long a member may send nothing, and still count as one that runs now and then.
const maxStarvedSilence = 10 * time.Second

func (a *Answer) isStalling() bool { return a.Late > pathlimits.MaxDelay }

// gatherSlowness returns the evidence by member. before may be nil.
func gatherSlowness(before, latest *Cluster) map[string]slowness {
	all := map[string]slowness{}
	for _, c := range []*Cluster{before, latest} {
		if c == nil {
			continue
		}
		for i := range c.Nodes {
			r := &c.Nodes[i]
			if r.isStalling() {
				all[r.Name] = all[r.Name].withStall(r)
				continue
			}
			for j := range r.Members {
				if m := &r.Members[j]; m.Path.Bad() {
					all[m.Name] = all[m.Name].withTest(view{m, r})
				}
			}
		}
	}
	return all
}

func (s slowness) withStall(r *Reply) slowness {
	s.delay = max(s.delay, r.Late)
	if !r.Stalled.IsZero() {
		s.age = max(time.Second, r.Time.Sub(r.Stalled).Round(time.Second))
	}
	return s
}

func (s slowness) withTest(v view) slowness {
	switch v.Path {
	case pathlimits.Slow:
		s.slow++
	case Hanging:
		s.hanging++
		isHeard := !v.Heard.IsZero() && v.by.Time.Sub(v.Heard) < maxStarvedSilence
		if isHeard || v.State != Alive {
			s.unexplained++
		}
	case Nothing, Refusing:
		s.cut++
	}
	return s
}

func (s slowness) stalls() bool { return s.delay > 0 }

// isStarved reports whether peers reach the member's host, and then wait for a process that is known to be slow. A stall alone does not
// show that, because a loaded host can be behind a firewall too. Nor do tests that hang, as all do in a partition behind proxies.
func (s slowness) isStarved() bool {
	return s.cut == 0 && (s.slow > 0 || s.hanging > 0 && s.stalls())
}

// keepsHanging reports whether tests hang for want of the process, if the member does not answer either. Heavy packet loss can make a
// single one hang.
func (s slowness) keepsHanging() bool { return s.cut == 0 && s.unexplained > 1 }

// checkStall reports a member that has stalled.
func (s *survey) checkStall(name string, note noter) {
	if own := s.slowness[name]; own.stalls() {
		note(classSlow, name, "", diagnosis{kind: processStalling,
			detail: "Timers fired up to %s late", delay: own.delay.Round(100 * time.Millisecond), age: own.age,
			do: "check the host's CPU load, the container's CPU limit, and for GC or VM pauses"})
	}
}

// isStallArtifact reports whether a slow process explains why a node's test of a member has failed. earlier may be nil.
//
// Such a process can serve one socket in time and not the other, which looks like a firewall. But its acks arrive in the end, so that the
// next test of the link has another result, whereas a firewall gives the same one again.
func (s *survey) isStallArtifact(earlier *survey, r *Reply, m *Member) bool {
	tester, target := s.slowness[r.Name], s.slowness[m.Name]
	stalls := tester.stalls() || target.stalls()
	switch {
	case s.missesAllAcks(r):
		return true
	case m.Path == pathlimits.Slow || m.Path == Hanging && stalls:
		return stalls
	case earlier == nil || m.Path == Nothing || m.Path == Refusing:
		return false
	}
	isSlow := stalls || tester.isStarved() || target.isStarved()
	isRepeated := func(v view) bool { return v.by.Name == r.Name && v.Path == m.Path }
	return isSlow && !slices.ContainsFunc(earlier.views[m.Name], isRepeated)
}

// missesAllAcks reports whether a node has stalled for longer than a test takes, and none of its tests has passed.
func (s *survey) missesAllAcks(r *Reply) bool {
	return r.Late > pathlimits.Timeout && s.failsEveryTest(r.Name)
}
