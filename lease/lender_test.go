package lease

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
)

// stable returns a voter list that has not changed for a long time.
func stable(names ...string) nekton.VoterList {
	return nekton.VoterList{Names: names, StableFor: time.Hour}
}

func TestLender(t *testing.T) {
	const s = time.Second
	abc, abcd := []string{"a", "b", "c"}, []string{"a", "b", "c", "d"}
	l := newLender(moment{})
	for _, step := range []struct {
		at      time.Duration
		to      string
		ttl     time.Duration
		token   int64
		asks    []string      // the candidate's voters
		voters  []string      // the lender's
		changed time.Duration // when they last changed
		want    string        // the refusal; "" for a grant
	}{
		{1 * s, "x", 5 * s, 0, abc, abc, 0, "grants leases in 9s"}, // an earlier process may have granted the lease
		{10 * s, "x", 11 * s, 0, abc, abc, 0, "not between 0 and 10s"},
		{10 * s, "x", -s, 0, abc, abc, 0, "not between"},
		{10 * s, "x", 5 * s, -1, abc, abc, 0, "out of range"},
		{10 * s, "x", 5 * s, math.MaxInt64, abc, abc, 0, "out of range"},
		{10 * s, "x", 5 * s, 0, abcd, abc, 0, "has the voter list"},
		{10 * s, "w", pollTerm, 0, abc, abc, 0, ""}, // a poll reserves nothing
		{10 * s, "x", 5 * s, 0, abc, abc, 0, ""},
		{11 * s, "y", 5 * s, 0, abc, abc, 0, "lent to node of x"},
		{14 * s, "x", 5 * s, 1, abc, abc, 0, ""}, // renewed
		{18 * s, "w", 0, 0, abc, abc, 0, ""},     // releases what it never had
		{18 * s, "y", 5 * s, 0, abc, abc, 0, "lent to node of x"},
		{18 * s, "x", 0, 1, abc, abc, 0, ""},
		{18 * s, "x", 5 * s, 1, abc, abc, 0, "already released"}, // a renewal that the release has overtaken
		{18 * s, "y", 5 * s, 2, abc, abc, 0, ""},
		{19 * s, "y", 5 * s, 0, abc, abc, 0, ""},                           // its first round, delayed
		{20 * s, "y", 5 * s, 2, abcd, abcd, 20 * s, ""},                    // the voters change, and the holder stays
		{25 * s, "z", 5 * s, 0, abcd, abcd, 20 * s, "grants leases in 5s"}, // the previous voters may have granted the lease
		{25 * s, "y", 5 * s, 2, abcd, abcd, 20 * s, "grants leases in 5s"}, // its grant has expired
		{30 * s, "z", 5 * s, 0, abcd, abcd, 20 * s, ""},
		{35*s - 1, "y", 5 * s, 0, abcd, abcd, 20 * s, "lent to node of z"}, // to the last moment
		{35 * s, "y", 5 * s, 0, abcd, abcd, 20 * s, ""},                    // and no longer
		{37 * s, "y", 5 * s, 3, abcd, abcd, 36 * s, "grants leases in 9s"}, // the list changed and changed back between the rounds
		{90 * s, "z", 5 * s, 0, abc, abc, 50 * s, ""},                      // the first request, long after a change
	} {
		voters := nekton.VoterList{Names: step.voters, StableFor: step.at - step.changed}
		r := request{Lease: "job", To: step.to, Term: step.ttl, Number: step.token, Voters: step.asks}
		_, err := l.answer(moment{steady: step.at}, voters, "node of "+step.to, r)
		if step.want == "" && err != nil || step.want != "" && (err == nil || !strings.Contains(err.Error(), step.want)) {
			t.Errorf("after %v, %s asks for %v: got %v, want %q", step.at, step.to, step.ttl, err, step.want)
		}
	}
}

// A holder may not have heard of the conflict, and then does not step down by itself.
func TestALenderRenewsNothingDuringAConflict(t *testing.T) {
	l, now := newLender(moment{}), moment{steady: MaxTerm}
	r := request{Lease: "job", To: "x", Term: time.Second, Number: 1, Voters: []string{"a"}}
	if _, err := l.answer(now, stable("a"), "node", r); err != nil {
		t.Fatal(err)
	}
	_, err := l.answer(now, nekton.VoterList{Names: []string{"a"}, Conflict: []string{"b"}}, "node", r)
	if want := `voter list ["a"] conflicts with ["b"]`; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestTheNextHolderGetsAGreaterNumber(t *testing.T) {
	l := newLender(moment{})
	now := moment{MaxTerm, 1000 * time.Second}
	for _, step := range []struct{ told, want int64 }{
		{0, 1000_000},        // it knows no token, so its wall clock counts
		{1000_001, 1000_001}, // the holder's
		{0, 1000_001},        // the next candidate
		{2000_000, 2000_000}, // another voter's clock is ahead
		{1500_000, 2000_000}, // another lease
	} {
		r, err := l.answer(now, stable(), "node", request{Lease: "job", To: "x", Term: time.Second, Number: step.told})
		if err != nil || r.Number != step.want {
			t.Errorf("after token %d: got %d, %v, want %d", step.told, r.Number, err, step.want)
		}
	}
}

func TestLeaseNamesNeedNotBeUTF8(t *testing.T) {
	current := func(name string) (r request) { r.Lease, r.Exact = encodeName(name); return r }
	long := strings.Repeat("\x80", maxName-1)
	for i, test := range []struct {
		first, second request
		excluded      bool
	}{
		{current("s\x80"), current("s\x80"), true},
		{current("s\x80"), current("s\x81"), false},
		{current("s\x80"), current("s\ufffd"), false},
		{current(long + "a"), current(long + "a"), true},
		{current(long + "a"), current(long + "b"), false},
	} {
		l := newLender(moment{})
		ask := func(id string, sent request) error {
			sent.To, sent.Term = id, time.Second
			var r request
			if b, err := json.Marshal(sent); err != nil || json.Unmarshal(b, &r) != nil {
				t.Fatal(b, err)
			}
			_, err := l.answer(moment{steady: MaxTerm}, stable(), "node", r)
			return err
		}
		if first, second := ask("x", test.first), ask("y", test.second); first != nil || (second != nil) != test.excluded {
			t.Errorf("case %d: got %v and %v, want excluded: %v", i, first, second, test.excluded)
		}
	}
}

// Expired grants are deleted once a second, not with every request, and then make room for others.
func TestGrantsAreLimitedAndSweptOncePerSecond(t *testing.T) {
	l := newLender(moment{})
	ask := func(after time.Duration, name string) error {
		_, err := l.answer(moment{steady: MaxTerm + after}, stable(), "node", request{Lease: name, To: "x", Term: time.Millisecond})
		return err
	}
	for i := range maxGrants {
		if err := ask(0, fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := ask(0, "one more"); err == nil {
		t.Error("a grant beyond the limit")
	}
	if err := ask(sweepInterval/2, "0"); err != nil || len(l.grants) != maxGrants {
		t.Errorf("before the sweep: %v, %d grants", err, len(l.grants))
	}
	if err := ask(sweepInterval, "one more"); err != nil || len(l.grants) != 1 {
		t.Errorf("after the sweep: %v, %d grants", err, len(l.grants))
	}
}

// A process may be paused until its lease has expired, while another node holds it and releases it. When it resumes, the answers to its
// earlier renewals are waiting.
func TestAHolderThatWakesTooLateHasLostTheLease(t *testing.T) {
	for _, hasReturned := range []bool{false, true} {
		h := holderWith(func() moment { return moment{steady: 4500 * time.Millisecond} }, moment{})
		if !hasReturned {
			h.note([]string{"a"}, vote{voter: "a", sent: moment{steady: 4 * time.Second}})
		}
		h.stop(nil)
		if err := h.watch(); err != ErrLost {
			t.Errorf("the function has returned first: %v; got %v", hasReturned, err)
		}
	}
}

// holderWith returns a holder without a node, whose TTL is five seconds.
func holderWith(clock func() moment, elected moment) *holder {
	const ttl = 5 * time.Second
	return newHolder(&candidate{Leases: &Leases{clock: clock}, ttl: ttl, began: elected, freeze: newFreezeDetector(ttl, nil, elected, 0)})
}

// Whatever requests arrive, a lease is granted to one candidate at a time, tokens never fall, and what the lender stores is bounded.
func FuzzRequests(f *testing.F) {
	const grant = `{"Lease":"l","To":"1","Term":2000000000,"Number":7,"Voters":["a"]}`
	f.Add(grant + "\n" + `{"Lease":"l","To":"2","Term":1000000000,"Voters":["a"]}` + "\n" + `{"Lease":"l","To":"1"}` + "\n" + grant)
	f.Add(`{"Lease":"\ufffd","Exact":"gA==","To":"1","Term":10000000000,"Voters":["a"]}` + "\n" +
		`{"Lease":"\ufffd","To":"2","Term":1,"Number":9223372036854775807,"Voters":["a"]}`)
	f.Fuzz(func(t *testing.T, lines string) {
		type holder struct {
			id    string
			until time.Duration
		}
		l, now := newLender(moment{}), moment{MaxTerm, time.Hour}
		holders, highest := map[leaseKey]holder{}, int64(0)
		for line := range strings.Lines(lines) {
			now.steady += 300 * time.Millisecond
			var r request
			if json.Unmarshal([]byte(line), &r) != nil {
				continue
			}
			got, err := l.answer(now, stable("a"), "b", r)
			key := leaseKey{r.Lease, string(r.Exact)}
			switch h := holders[key]; {
			case err != nil:
			case max(len(r.Lease), len(r.Exact), len(r.To)) > maxName || r.Term < 0 || r.Term > MaxTerm:
				t.Fatalf("accepted %+v", r)
			case r.Term == 0 && h.id == r.To:
				delete(holders, key)
			case r.Term == 0:
			case h.id != r.To && now.steady < h.until:
				t.Fatalf("granted %+v while %q holds the lease", r, h.id)
			case got.Number < max(highest, r.Number) || got.Number == math.MaxInt64:
				t.Fatalf("reported token %d after %d, for %+v", got.Number, highest, r)
			case r.Term == pollTerm:
				highest = got.Number
			default:
				holders[key], highest = holder{r.To, now.steady + r.Term}, got.Number
			}
		}
		if len(l.released) > maxReleased {
			t.Errorf("%d releases are stored", len(l.released))
		}
	})
}
