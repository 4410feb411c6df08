package sim

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
)

// A budget is a context that expires after a fixed number of calls to Err. It stops an endless run at a deterministic point.
type budget struct {
	context.Context
	left int
}

func (b *budget) Err() error {
	if b.left--; b.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

// extremes lists boundary values for each kind of argument.
var extremes = map[string]string{
	"WHO": "a b a,b all others n0..n5 n0..n99999999 zzz a,a all,a x/y", "KEY": "k l",
	"TIME": "0s 1ns 1us 300ms 1s 5s 1m 1h 9000h 2562047h -1s -2562047h", "SHARE": "0% 5% 100% NaN% 33.3333333% 1e-300%",
	"NUMBER": "0 1 3000 -1 9223372036854775807 -9223372036854775808", "STATE": "alive suspect listed dead left unknown gone",
	"NAME": "packets streams events lies replays strangers ProbeInterval ProbeTimeout GossipInterval PushPullInterval SuspicionMult " +
		"Values Memberlist Domains Rules",
	"VALUE": "on off 0 1 -1 9223372036854775807 0s 1ns 1us 1ms 1s 9000h 2562047h -1s swim lifeguard",
}

// randomCommand returns a random command with arguments from extremes.
func randomCommand(r *rand.Rand) string {
	of := func(words []string) string { return words[r.IntN(len(words))] }
	same := map[string]string{"WHOM": "WHO", "GAP": "TIME", "MORE": "TIME"}
	all := forms()
	var line []string
	without := false
	for want := range strings.FieldsSeq(all[r.IntN(len(all))].syntax) {
		without = without || strings.HasPrefix(want, "[") && r.IntN(2) == 0
		word := strings.Trim(want, "[]")
		if kind, ok := same[word]; ok {
			word = kind
		}
		if words := strings.Fields(extremes[word]); len(words) > 0 {
			word = of(words)
		}
		if !without {
			line = append(line, word)
		}
		without = without && !strings.HasSuffix(want, "]")
	}
	return strings.Join(line, " ")
}

// Every scenario stops when its context is done and does not panic, and every command survives a round trip through String and Parse.
// Commands generated from the seed are appended, because random bytes rarely parse.
func FuzzLines(f *testing.F) {
	for seed := range uint64(300) {
		f.Add("start a,b,c\nwait 3s", seed)
	}
	for _, text := range []string{
		"attack c with lies for 10s", "restart a every 1ns\nwait 1s", "delay 0", "start c through d\nattack all with strangers for 1m",
		"set SuspicionMult -1\nstart a,b,c,d\nwait 1m\nkill c\nwait 2m\npoweroff d\nwait 2m", "wait 2562047h\nwait 2562047h",
		"start a\x00\nsettle all", "settle a\x00\nsettle all",
	} {
		f.Add(text, uint64(0))
	}
	f.Fuzz(func(t *testing.T, text string, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		for range r.IntN(8) {
			text += "\n" + randomCommand(r)
		}
		c := New(LAN())
		c.ctx = &budget{context.Background(), 5_000}
		for line := range strings.SplitSeq(text, "\n") {
			a, err := Parse(line)
			if err != nil {
				continue
			}
			if b, err := Parse(a.String()); err != nil || b.String() != a.String() {
				t.Fatalf("%q is written %q, and that %q, %v", line, a, b, err)
			}
			if err := c.try(a); err != nil && strings.Contains(err.Error(), "panic at") {
				t.Fatalf("%q: %.1000v", text, err)
			}
		}
	})
}
