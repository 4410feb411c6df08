package chaos

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/nektontest"
)

// An event is something that happens to the workers of a service. It returns when it is over, and leaves healthy workers.
type event struct {
	name         string
	play         func()
	isDeployment bool
}

func (s *service) events() []event {
	return []event{
		{"rolling deployment with stable names", func() { s.roll(s.workers, false) }, true},
		{"rolling deployment with new names", func() { s.roll(s.workers, true) }, true},
		{"rolling deployment of the voters", func() { s.roll(s.voters, false) }, true},
		{"blue/green deployment", s.switchOver, true},
		{"bad rollout", s.rollOutBadly, true},
		{"scaling to and from zero", s.scaleThroughZero, false},
		{"hosts are lost a few seconds apart", s.loseHosts, false},
		{"crash loops with stable names", func() { s.crashInLoops(false) }, false},
		{"crash loops with new names", func() { s.crashInLoops(true) }, false},
	}
}

// newSpec draws a worker with a new name. A third of them have calls that are slow to stop.
func (s *service) newSpec() podSpec {
	s.names++
	spec := podSpec{name: fmt.Sprint("w", s.names), role: worker}
	if s.random.IntN(3) == 0 {
		spec.stopTime = s.upTo(12 * time.Second)
	}
	return spec
}

func (s *service) scaleUp(count int, areSick bool) (pods []*pod) {
	for range count {
		spec := s.newSpec()
		spec.isSick = areSick
		pods = append(pods, s.start(spec))
		time.Sleep(s.upTo(time.Second))
	}
	return pods
}

func (s *service) roll(pods []*pod, hasNewNames bool) {
	for i, old := range pods {
		if hasNewNames {
			pods[i] = s.start(s.newSpec())
			time.Sleep(s.upTo(15 * time.Second))
			s.shutDown(old)
		} else {
			s.shutDown(old)
			time.Sleep(s.upTo(15 * time.Second))
			pods[i] = s.start(old.podSpec)
			time.Sleep(time.Second) // until it is ready
		}
	}
}

func (s *service) switchOver() {
	blue := s.workers
	s.workers = s.scaleUp(len(blue), false)
	time.Sleep(s.upTo(20 * time.Second))
	s.shutDown(blue...)
}

func (s *service) rollOutBadly() {
	sick := s.scaleUp(len(s.workers)+1, true)
	time.Sleep(45 * time.Second)
	s.shutDown(sick...)
}

func (s *service) scaleThroughZero() {
	s.shutDown(s.workers...)
	time.Sleep(s.upTo(time.Minute))
	s.workers = s.scaleUp(len(s.workers), false)
}

func (s *service) loseHosts() {
	count := 1 + s.random.IntN(len(s.workers))
	s.locked(func() { s.faulty = count })
	for i, lost := range s.workers[:count] {
		s.network.Cut(nektontest.Link{To: lost.name})
		s.crash(lost)
		time.Sleep(s.upTo(6 * time.Second))
		s.workers[i] = s.start(s.newSpec())
	}
}

// crashInLoops puts up to three workers into loops of 1 to 30 s, mostly short ones. Meanwhile a healthy worker restarts twice.
func (s *service) crashInLoops(hasNewNames bool) {
	count := 1 + s.random.IntN(min(3, len(s.workers)-1))
	s.locked(func() { s.faulty = count })
	end := s.now() + 2*time.Minute
	var loops sync.WaitGroup
	for _, p := range s.workers[:count] {
		longest := []time.Duration{3 * time.Second, 3 * time.Second, 29 * time.Second}[s.random.IntN(3)]
		period := time.Second + s.upTo(longest)
		spec, name := p.podSpec, p.name
		loops.Go(func() {
			s.crash(p)
			for round := 0; s.now() < end; round++ {
				time.Sleep(period / 3)
				if hasNewNames {
					spec.name = fmt.Sprint(name, "-", round)
				}
				next := s.start(spec)
				time.Sleep(period * 2 / 3)
				s.crash(next)
			}
		})
	}
	s.workers = slices.Clone(s.workers[count:])
	for range 2 {
		time.Sleep(s.upTo(40 * time.Second))
		s.shutDown(s.workers[0])
		s.workers[0] = s.start(s.workers[0].podSpec)
	}
	loops.Wait()
	s.workers = append(s.workers, s.scaleUp(count, false)...)
}
