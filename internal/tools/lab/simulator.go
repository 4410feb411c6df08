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

// A Request asks what happens in a story.
type Request struct {
	Lines []string      `json:"lines"`
	From  time.Duration `json:"from"`  // the page knows what has happened until then
	Until time.Duration `json:"until"` // in nanoseconds from the start of the story
}

// An Answer has what has happened.
type Answer struct {
	// Again says that Moments begin at the start of the story, since the simulator had to play it again.
	Again   bool          `json:"again"`
	Now     time.Duration `json:"now"`
	Moments []Moment      `json:"moments"`
}

// A Simulator answers requests. It keeps the latest runs, and goes on with the one that fits. It can be used concurrently.
// The zero value is ready for use.
type Simulator struct {
	mu      sync.Mutex // guards players
	players []*Player  // the latest first
}

// runs is how many runs are kept: as many pages can play at a time without beginning anew.
const runs = 4

const (
	// MaxUntil is the latest virtual time that a request may ask for.
	MaxUntil = 24 * time.Hour
	// maxMoments is the number of moments after which an answer ends early. The page stops at the same number.
	maxMoments = 1e6
)

// ErrTooLong means that a request asks for a time after [MaxUntil].
var ErrTooLong = fmt.Errorf("the lab simulates at most %v; use nekton sim for longer scenarios", MaxUntil)

// Answer simulates a scenario until r.Until, or until the answer has about a million moments; Answer.Now says how far it got. The error
// is [ErrTooLong], that of ctx, or a panic of the simulation.
func (s *Simulator) Answer(ctx context.Context, r Request) (answer Answer, err error) {
	if r.Until > MaxUntil {
		return Answer{}, ErrTooLong
	}
	p := s.take(r)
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
	p.moments = []Moment{} // a page wants a list, even if it is empty
	s.mu.Lock()
	defer s.mu.Unlock()
	s.players = append([]*Player{p}, s.players[:min(len(s.players), runs-1)]...)
	return answer, nil
}

// take takes the player out that can go on; nil if there is none.
func (s *Simulator) take(r Request) *Player {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, p := range s.players {
		if p.cluster.Now() == r.From && r.Until >= r.From && r.From > 0 && p.follows(r.Lines) {
			s.players = append(s.players[:i:i], s.players[i+1:]...)
			return p
		}
	}
	return nil
}

// A Story is a text in the lines of package sim, with remarks.
type Story struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// tooLarge reports whether a story has more nodes than a page can show.
func (s Story) tooLarge() bool {
	names := map[string]bool{}
	for _, line := range strings.Split(s.Text, "\n") {
		text, _, _ := strings.Cut(line, "#")
		a, _ := sim.Parse(text) // lines of a trace are none
		for _, name := range a.Who {
			names[name] = true
		}
	}
	return len(names) > MostNodes
}

// Texts are what a page needs beside the runs.
type Texts struct {
	Stories  []Story           `json:"stories"`
	Riddles  []Story           `json:"riddles"`  // page/riddles.js says what they are
	Language string            `json:"language"` // all kinds of lines
	Source   map[string]string `json:"source"`   // where the code is: see sources
	Release  string            `json:"release"`  // the tag or branch that has it
}

//go:embed riddles/*.txt
var riddles embed.FS

// Texts returns the stories of package sim, its language, the riddles, and places in the code.
func (*Simulator) Texts() (t Texts, err error) {
	t.Language, t.Source, t.Release = sim.Language(), sources(), release()
	if t.Stories, err = read(sim.Stories, "stories"); err != nil {
		return t, err
	}
	t.Stories = slices.DeleteFunc(t.Stories, Story.tooLarge)
	t.Riddles, err = read(riddles, "riddles")
	return t, err
}

// read returns the texts of a folder, by the names of their files.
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
