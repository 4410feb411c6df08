package sim

import (
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"
)

// The scenario slow-member says what the slow member does to healthy members under each rule set. That holds for any seed.
func TestASlowMemberHarmsOthersLessUnderEachRuleSet(t *testing.T) {
	story, err := fs.ReadFile(Stories, "stories/slow-member.txt")
	if err != nil {
		t.Fatal(err)
	}
	for rules, want := range map[string]string{"swim": "dead suspect", "lifeguard": "suspect", "nekton": ""} {
		for seed := range 10 {
			c := New(LAN())
			var harm []string
			c.Watch(func(_ string, e Event) {
				if (e.Kind == Suspected || e.Kind == Failed) && e.Name != "a" {
					harm = append(harm, e.Kind.String())
				}
			})
			if err := c.Play(fmt.Sprintf("seed %d\nset Rules %s\n%s", seed, rules, story), io.Discard); err != nil {
				t.Fatalf("%s, seed %d: %v", rules, seed, err)
			}
			slices.Sort(harm)
			if got := strings.Join(slices.Compact(harm), " "); got != want {
				t.Errorf("%s, seed %d: healthy members were seen as %q, want %q", rules, seed, got, want)
			}
		}
	}
}

func TestInvariantsHoldUnderThePapersRules(t *testing.T) {
	from, count := seeds(t)
	for _, rules := range []string{"swim", "lifeguard"} {
		if seed, err := Search(from, 1+count/10, func(seed uint64) error { return Random(seed, "set Rules "+rules).Run() }); err != nil {
			t.Errorf("go run ./cmd/nekton sim -rules %s -seed %d: %v", rules, seed, err)
		}
	}
}

func TestASeedGivesTheSameFaultsUnderEachRuleSet(t *testing.T) {
	without := func(s Script, prefixes ...string) string {
		return slices.DeleteFunc(s, func(a Action) bool {
			return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(a.String(), prefix) })
		}).String()
	}
	for seed := range uint64(30) {
		if got, want := without(Random(seed, "set Rules swim"), "set Rules"), without(Random(seed), "attack", "twin"); got != want {
			t.Errorf("seed %d under SWIM:\n%s\nwant:\n%s", seed, got, want)
		}
	}
}
