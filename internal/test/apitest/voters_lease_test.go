package apitest

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	lists "github.com/nekton-go/nekton/internal/node/voters"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/nektontest"
)

// A campaign is a cluster with round trips of 2 to 20 ms, whose nodes each have their own voter list and stand for one lease.
type campaign struct {
	*testing.T
	nektontest.Network
	ttl   time.Duration
	nodes map[string]*contender
	log   testkit.Log

	mu         sync.Mutex // guards what follows
	holders    []string
	elections  []term
	vacantFrom time.Time     // while there is no holder
	vacant     time.Duration // before that
}

type contender struct {
	*nekton.Node
	leases *lease.Leases
	resign func()
}

// A term is one election.
type term struct {
	holder   string
	token    int64
	at       time.Time
	overlaps bool // another node was the holder
}

// campaigning runs a test once a is the holder among the voters a, b and c. Every later election must be safe.
func campaigning(t *testing.T, ttl time.Duration, test func(*campaign)) {
	synctest.Test(t, func(t *testing.T) {
		c := &campaign{T: t, ttl: ttl, nodes: map[string]*contender{}}
		defer func() {
			for name := range c.nodes {
				c.crash(name)
			}
		}()
		c.Delay(nektontest.Link{}, time.Millisecond, 10*time.Millisecond)
		for _, name := range []string{"a", "b", "c"} {
			c.start(name, "a b c")
		}
		c.stand("a")
		c.await(2*lease.MaxTerm, "a")
		c.stand("b", "c")
		time.Sleep(lease.MaxTerm)
		c.takeVacancy()
		test(c)
		terms := c.terms()
		for i, next := range terms[1:] {
			if next.overlaps || next.token <= terms[i].token {
				t.Errorf("%+v follows %+v", next, terms[i])
			}
		}
	})
}

func (c *campaign) start(name, voters string) {
	n, err := nekton.Start(nekton.Config{Name: name, Join: []string{"a", "b", "c", "stray"}, Voters: strings.Fields(voters),
		Network: c.Host(name), Logger: slog.New(slog.NewTextHandler(&c.log, nil))})
	if err != nil {
		c.Fatal(err)
	}
	c.nodes[name] = &contender{n, lease.New(n), func() {}}
}

func (c *campaign) stand(names ...string) {
	for _, name := range names {
		ctx, cancel := context.WithCancel(c.Context())
		n, done := c.nodes[name], make(chan struct{})
		n.resign = func() { cancel(); <-done }
		go func() {
			defer close(done)
			_ = n.leases.Campaign(ctx, "job", c.ttl, func(ctx context.Context, token int64) error { return c.lead(ctx, name, token) })
		}()
	}
}

func (c *campaign) lead(ctx context.Context, name string, token int64) error {
	c.mu.Lock()
	c.elections = append(c.elections, term{name, token, time.Now(), len(c.holders) > 0})
	if len(c.holders) == 0 {
		c.vacant += time.Since(c.vacantFrom)
	}
	c.holders = append(c.holders, name)
	c.mu.Unlock()
	<-ctx.Done()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holders, c.vacantFrom = slices.DeleteFunc(c.holders, func(holder string) bool { return holder == name }), time.Now()
	return nil
}

func (c *campaign) crash(name string) { c.nodes[name].Kill(); c.nodes[name].resign() }

func (c *campaign) stop(name string) { c.nodes[name].resign(); _ = c.nodes[name].Close() }

func (c *campaign) holder() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(slices.Sorted(slices.Values(c.holders)), " ")
}

func (c *campaign) terms() []term {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.elections)
}

// takeVacancy returns how long the lease has had no holder since the last call.
func (c *campaign) takeVacancy() (vacant time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if vacant, c.vacant = c.vacant, 0; len(c.holders) == 0 {
		vacant, c.vacantFrom = vacant+time.Since(c.vacantFrom), time.Now()
	}
	return vacant
}

// await waits for one of the given results of holder.
func (c *campaign) await(limit time.Duration, holders ...string) {
	c.Helper()
	for began := time.Now(); !slices.Contains(holders, c.holder()); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > limit {
			c.Fatalf("after %v the holder is %q, want one of %q", limit, c.holder(), holders)
		}
	}
}

func (c *campaign) expectOneTerm() {
	c.Helper()
	if vacant := c.takeVacancy(); vacant > 0 || len(c.terms()) > 1 {
		c.Errorf("no holder for %v, in %d terms", vacant, len(c.terms()))
	}
}

// crashLoop runs a stray node again and again, for a minute.
func (c *campaign) crashLoop(up, down time.Duration) {
	for range time.Minute / (up + down) {
		c.start("stray", "stray")
		c.stand("stray")
		time.Sleep(up)
		c.crash("stray")
		time.Sleep(down)
	}
}

func TestAStrayVoterListStopsOnlyItself(t *testing.T) {
	campaigning(t, 5*time.Second, func(c *campaign) {
		c.start("stray", "stray")
		c.stand("stray")
		time.Sleep(time.Minute)
		c.expectOneTerm()
		if got := c.nodes["stray"].VoterList(); c.nodes["stray"].InMajority() || len(got.Conflict) != 3 {
			c.Errorf("the stray node has %+v", got)
		}
		if winners, losers := c.log.Count(`voters="[a b c]" other=[stray]`), c.log.Count(`voters=[stray] other="[a b c]"`); winners != 3 ||
			losers != 1 || c.log.Count("quorum lost") != 1 {
			c.Errorf("%d winners and %d losers have logged the conflict, and %d lost quorum", winners, losers, c.log.Count("quorum lost"))
		}
		c.crash("a")
		c.await(c.ttl*3/2, "b", "c")
	})
}

func TestAHolderKeepsItsLeaseWhileAStrayIsInACrashLoop(t *testing.T) {
	testkit.SkipIfShort(t)
	for _, loop := range [][2]time.Duration{{time.Second, 0}, {5 * time.Second, time.Second}, {2 * time.Second, 10 * time.Second}} {
		campaigning(t, 5*time.Second, func(c *campaign) {
			c.crashLoop(loop[0], loop[1])
			c.expectOneTerm()
		})
	}
}

func TestAStrayInACrashLoopDoesNotPreventFailover(t *testing.T) {
	if lists.QuietPeriod != lease.MaxTerm {
		t.Fatalf("package voters assumes a quiet period of %v", lists.QuietPeriod)
	}
	campaigning(t, 5*time.Second, func(c *campaign) {
		holder := c.nodes["a"]
		time.AfterFunc(30*time.Second, holder.Kill)
		c.crashLoop(3*time.Second, time.Second)
		if vacant := c.takeVacancy(); vacant > c.ttl*3/2 || len(c.terms()) != 2 {
			c.Errorf("no holder for %v, in %d terms", vacant, len(c.terms()))
		}
	})
}

// meetAHoldingStray lets a stray node acquire the lease of its own list in a partition, while a, b and c have no candidate. It returns when
// a lists the stray node.
func (c *campaign) meetAHoldingStray() {
	for _, name := range []string{"b", "c", "a"} {
		c.nodes[name].resign()
	}
	heal := c.Cut(nektontest.Link{To: "stray"})
	c.start("stray", "stray")
	c.stand("stray")
	c.await(2*lease.MaxTerm, "stray")
	heal()
	for _, listed := c.nodes["a"].Member("stray"); !listed; _, listed = c.nodes["a"].Member("stray") {
		time.Sleep(time.Millisecond)
	}
}

// The loser's voters renew for three more seconds, and its holder may be a node that does not notice the conflict.
func TestNoLeaseIsGrantedUntilThoseOfTheLoserMustHaveEnded(t *testing.T) {
	campaigning(t, lease.MaxTerm, func(c *campaign) {
		c.meetAHoldingStray()
		time.Sleep(200 * time.Millisecond)
		c.stand("b")
		for c.nodes["stray"].InMajority() {
			time.Sleep(time.Millisecond)
		}
		stopped := time.Now()
		c.await(lease.MaxTerm+3*time.Second, "b")
		if waited := time.Since(stopped); waited < lease.MaxTerm {
			c.Errorf("b was elected %v after the stray voter's last possible renewal", waited)
		}
	})
}

func TestHintsOfTheLosingSideAreIgnored(t *testing.T) {
	campaigning(t, lease.MaxTerm, func(c *campaign) {
		c.meetAHoldingStray()
		for ; c.holder() == "stray"; time.Sleep(time.Millisecond) {
			for _, name := range []string{"a", "b", "c"} {
				if hint, ok := c.nodes[name].LeaseHint("job"); ok {
					c.Fatalf("%s has the hint %+v", name, hint)
				}
			}
		}
		if err := c.nodes["a"].ChangeVoters(c.Context(), "a", "b", "c"); err != nil {
			c.Fatal(err)
		}
		c.await(2*lease.MaxTerm, "stray")
		time.Sleep(2 * time.Second)
		if hint, _ := c.nodes["b"].LeaseHint("job"); hint.Holder != "stray" {
			c.Errorf("when all have one list, b has the hint %+v", hint)
		}
	})
}

// The stray node cannot fetch the other list.
func TestALoserThatCannotOpenConnectionsStops(t *testing.T) {
	campaigning(t, 5*time.Second, func(c *campaign) {
		c.Firewall(nektontest.Link{From: "stray", OneWay: true, Only: nektontest.TCP})
		c.start("stray", "stray")
		time.Sleep(2 * time.Minute)
		c.expectOneTerm()
		if got := c.nodes["stray"].VoterList(); len(got.Conflict) != 3 {
			c.Errorf("the stray node has %+v", got)
		}
	})
}

func TestARolloutFromThreeVotersToFiveCostsAtMost15Seconds(t *testing.T) {
	testkit.SkipIfShort(t)
	const five = "a b c d e"
	for _, order := range []string{"c b a", "a b c", "b a c"} {
		for _, pause := range []time.Duration{2 * time.Second, 12 * time.Second, 30 * time.Second} {
			campaigning(t, 5*time.Second, func(c *campaign) {
				for _, name := range slices.Concat([]string{"d", "e"}, strings.Fields(order)) {
					if c.nodes[name] != nil {
						c.stop(name)
					}
					time.Sleep(time.Second)
					c.start(name, five)
					c.stand(name)
					time.Sleep(pause)
				}
				time.Sleep(2 * lease.MaxTerm)
				vacant := c.takeVacancy()
				if c.Logf("in the order %s, %v apart: no holder for %v", order, pause, vacant); vacant > 15*time.Second {
					c.Fail()
				}
			})
		}
	}
}

// The holder is a, or w, which is no voter. The other voters restart one after the other, all within their quiet periods.
func TestAHolderKeepsItsLeaseThroughAFastRollingRestart(t *testing.T) {
	testkit.SkipIfShort(t)
	const s = time.Second
	for _, times := range [][3]time.Duration{{3 * s, s, s}, {5 * s, s, s}, {5 * s, 3 * s, 2 * s}} {
		ttl, down, up := times[0], times[1], times[2]
		for holder, voters := range map[string]string{"a": "b c b c", "w": "a b c"} {
			for how, end := range map[string]func(*campaign, string){"stop": (*campaign).stop, "crash": (*campaign).crash} {
				campaigning(t, ttl, func(c *campaign) {
					c.start("w", "a b c")
					for _, name := range []string{"b", "c", "a"} {
						if name != holder {
							c.nodes[name].resign()
						}
					}
					c.stand("w")
					c.await(ttl, holder)
					time.Sleep(ttl + rand.N(ttl))
					c.takeVacancy()
					for name := range strings.FieldsSeq(voters) {
						end(c, name)
						time.Sleep(down)
						c.start(name, "a b c")
						c.stand(name)
						time.Sleep(up)
					}
					time.Sleep(2 * lease.MaxTerm)
					if vacant := c.takeVacancy(); vacant > 0 {
						c.Errorf("holder %s, TTL %v, %s for %v: no holder for %v", holder, ttl, how, down, vacant)
					}
				})
			}
		}
	}
}
