package lab

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/sim"
)

// A Request asks for the events of a scenario in a range of virtual time.
type Request struct {
	Lines []string      `json:"lines"`
	From  time.Duration `json:"from"`  // the page already has the events up to this time
	Until time.Duration `json:"until"` // in nanoseconds from the start of the scenario
}

// An Answer is the response to a [Request].
type Answer struct {
	// Again is true if the scenario was run from its start. Moments then holds all events, and not only those after Request.From.
	Again   bool          `json:"again"`
	Now     time.Duration `json:"now"`
	Moments []Moment      `json:"moments"`
}

// A Simulator handles requests. It caches recent runs, and continues one if it matches the request. It is safe for concurrent use, and the
// zero value is ready for use.
type Simulator struct {
	mu      sync.Mutex // guards players
	players []*Player  // most recently used first
}

// cachedRuns is the size of the cache: this many browser tabs can play at once without causing replays.
const cachedRuns = 4

const (
	// MaxUntil is the latest virtual time that a request may ask for.
	MaxUntil = 24 * time.Hour
	// maxMoments is the number of events after which a response is truncated. The page has the same limit.
	maxMoments = 1e6
)

// ErrTooLong means that a request asks for a time after [MaxUntil].
var ErrTooLong = fmt.Errorf("the lab simulates at most %v; use nekton sim for longer scenarios", MaxUntil)

// Answer simulates a scenario until r.Until, or until it has recorded about a million events; Answer.Now is the time reached. The error is
// [ErrTooLong], ctx.Err(), or a recovered panic of the simulation.
func (s *Simulator) Answer(ctx context.Context, r Request) (answer Answer, err error) {
	if r.Until > MaxUntil {
		return Answer{}, ErrTooLong
	}
	p := s.takeCached(r)
	if p == nil {
		p, answer.Again = newPlayer(), true
	}
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic at %v: %v", p.cluster.Now(), v)
		}
	}()
	if err := p.playAtMost(ctx, r.Lines, r.Until, maxMoments); err != nil {
		return Answer{}, err
	}
	answer.Now, answer.Moments = p.cluster.Now(), p.moments
	p.moments = []Moment{} // not nil, which JSON would encode as null
	s.mu.Lock()
	defer s.mu.Unlock()
	s.players = append([]*Player{p}, s.players[:min(len(s.players), cachedRuns-1)]...)
	return answer, nil
}

// takeCached removes and returns a cached player that can continue with the request, or returns nil if there is none.
func (s *Simulator) takeCached(r Request) *Player {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, p := range s.players {
		if p.cluster.Now() == r.From && r.Until >= r.From && r.From > 0 && p.canContinue(r.Lines) {
			s.players = append(s.players[:i:i], s.players[i+1:]...)
			return p
		}
	}
	return nil
}

// A Story is the name and text of a scenario file.
type Story struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// tooLarge reports whether the scenario has more nodes than the page can show.
func (s Story) tooLarge() bool {
	names := map[string]bool{}
	for line := range strings.SplitSeq(s.Text, "\n") {
		text, _, _ := strings.Cut(line, "#")
		a, _ := sim.Parse(text) // trace lines do not parse, and add no names
		for _, name := range a.Who {
			names[name] = true
		}
	}
	return len(names) > MostNodes
}

// Texts is the static content that the page loads at startup.
type Texts struct {
	Stories  []Story           `json:"stories"`
	Variants []Story           `json:"variants"` // what a lesson plays under the papers' rules, if its scenario does not suit them
	Riddles  []Story           `json:"riddles"`  // exercises, in the format described in page/riddles.js
	Language string            `json:"language"` // the command reference
	Source   map[string]string `json:"source"`   // the source location of each protocol step
	Release  string            `json:"release"`  // the Git tag or branch that those locations refer to
}

//go:embed riddles/*.txt variants/*.txt
var scenarios embed.FS

// Texts returns the built-in scenarios, the command reference, the exercises and the source locations.
func (*Simulator) Texts() (t Texts, err error) {
	t.Language, t.Source, t.Release = sim.Language(), sources(), release()
	if t.Stories, err = read(sim.Scenarios, "stories"); err != nil {
		return t, err
	}
	t.Stories = slices.DeleteFunc(t.Stories, Story.tooLarge)
	if t.Variants, err = read(scenarios, "variants"); err != nil {
		return t, err
	}
	t.Riddles, err = read(scenarios, "riddles")
	return t, err
}

// read loads the scenario files in a directory, sorted by name.
func read(files fs.FS, folder string) (all []Story, err error) {
	names, err := fs.Glob(files, folder+"/*.txt")
	for _, name := range names {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		all = append(all, Story{strings.TrimSuffix(path.Base(name), ".txt"), string(text)})
	}
	return all, err
}
