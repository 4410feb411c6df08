package lease

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/nekton-go/nekton"
)

// A candidate is one attempt to acquire a lease and, if that succeeds, its holder. Each attempt has its own ID, so that the delayed
// release of an earlier attempt cannot end its grants.
type candidate struct {
	*Leases
	name, id string
	ttl      time.Duration
	token    int64
	began    moment        // when it sent the requests that its quorum of grants answered
	latency  time.Duration // of its latest grant; zero if it has had none
	isRetry  bool          // an earlier attempt of the same call has failed
}

// acquire retries until a quorum of voters grants the lease.
func (l *Leases) acquire(ctx context.Context, name string, ttl time.Duration) (*candidate, error) {
	var stall stall
	for isRetry := false; ; isRetry = true {
		c := &candidate{Leases: l, name: name, id: fmt.Sprintf("%016x", rand.Uint64()), ttl: ttl, isRetry: isRetry}
		err := c.try(ctx)
		if err == nil {
			return c, nil
		}
		if closed := l.closed(); closed != nil || errors.Is(err, errNoVoters) {
			return nil, cmp.Or(closed, err)
		}
		if ctx.Err() == nil && stall.note(l.clock().steady, err) {
			l.warnOfStall(name, err)
		}
		select {
		case <-time.After(c.backoff()):
		case <-ctx.Done():
			if cause := context.Cause(ctx); !errors.Is(cause, ctx.Err()) {
				err = join(err, cause)
			}
			return nil, join(err, ctx.Err())
		}
	}
}

// backoff returns the pause after a failed attempt. The jitter separates competing candidates. One that got some grants has probably
// collided with another, and on a slow network needs more jitter to get out of its way.
func (c *candidate) backoff() time.Duration {
	return c.ttl/20 + rand.N(c.ttl/10+min(10*c.latency, c.ttl))
}

var errNoVoters = fmt.Errorf("%w: the node has no voters: set Config.Voters", ErrConfig)

// usable is how long a holder relies on a grant. The rest of the TTL covers clock drift, and the time that the application needs to stop.
func (c *candidate) usable() time.Duration { return c.ttl - c.ttl/10 }

func (c *candidate) expired() bool { return c.clock().since(c.began) >= c.usable() }

// try makes one attempt. If it fails, it releases the grants that it may have collected.
func (c *candidate) try(ctx context.Context) error {
	voters := c.node.VoterList()
	if len(voters.Names) == 0 {
		return errNoVoters
	}
	if err := c.checkQuorum(voters); err != nil {
		return err
	}
	if err := c.poll(ctx, voters.Names); isHeld(err) {
		return err
	}
	err := c.runRounds(ctx, voters.Names)
	if err != nil {
		c.release()
	}
	return err
}

// poll asks a single voter, which keeps waiting cheap while the lease is held. Only a prompt refusal of a held lease ends the attempt,
// so a failed voter delays it little.
func (c *candidate) poll(ctx context.Context, voters []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.ttl/10)
	defer cancel()
	_, err := c.collect(ctx, voters, []string{c.voterToPoll(voters)})
	return err
}

// voterToPoll returns this node if it is a voter. Other candidates all get the same live voter, which lets one of them through.
//
// One voter can have a stale grant for a whole TTL: it has missed a release, or has read an abandoned request after a pause. So while
// no member announces that it is the holder, all waiting candidates move on to the next voter ten times per TTL.
func (c *candidate) voterToPoll(voters []string) string {
	turn := uint64(crc32.ChecksumIEEE([]byte(c.name)))
	if _, isAnnounced := c.node.LeaseHint(c.name); c.isRetry && !isAnnounced {
		turn += uint64(c.clock().wall / (c.ttl / 10))
	} else if slices.Contains(voters, c.node.Name()) {
		return c.node.Name()
	}
	first := turn % uint64(len(voters))
	order := slices.Concat(voters[first:], voters[:first])
	return order[max(0, slices.IndexFunc(order, func(name string) bool {
		m, ok := c.node.Member(name)
		return ok && m.State == nekton.Alive
	}))]
}

// tokenPause is how long a candidate waits before it uses its token. A token is one more than a clock reading in milliseconds, or than
// an earlier token, so the pause keeps tokens from running ahead of the fastest voter's clock. The extra tenth covers clock drift.
const tokenPause = 1100 * time.Microsecond

// runRounds acquires the lease in two rounds. The first learns the highest token, and the second records the next one with a quorum.
func (c *candidate) runRounds(ctx context.Context, voters []string) error {
	c.began = c.clock()
	highest, err := c.collect(ctx, voters, voters)
	if err != nil {
		return err
	}
	c.token = highest + 1
	time.Sleep(tokenPause)
	second := c.clock()
	if _, err = c.collect(ctx, voters, voters); err != nil {
		return err
	}
	if c.expired() { // another candidate may have held the lease between the rounds, with a higher token
		return errors.New("the voters responded too late")
	}
	c.began = second
	return nil
}

// collect asks some voters for a grant. It returns the highest token that they report as soon as more than half of them have granted.
//
// Competing candidates can split the live voters between them. So after a refusal of a held lease, the remaining voters get only a
// little more time, and a failed voter cannot keep all candidates waiting.
func (c *candidate) collect(ctx context.Context, voters, asked []string) (highest int64, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cutoff := time.AfterFunc(c.ttl, cancel)
	defer cutoff.Stop()
	began, granted, refused := time.Now(), 0, 0
	var held error
	for v := range c.ask(ctx, voters, asked, c.ttl) {
		if v.err == nil {
			highest, c.latency = max(highest, v.token), time.Since(began)
			granted++
		} else {
			err = join(err, v.err)
			refused++
		}
		if held == nil && isHeld(v.err) {
			held = v.err
			cutoff.Reset(max(c.ttl/20, time.Since(began)))
		}
		if granted > len(asked)/2 {
			return highest, nil
		}
		if refused >= (len(asked)+1)/2 {
			break
		}
	}
	return 0, cmp.Or(held, err)
}

// join appends an error to another one, which may be nil, on one line.
func join(first, next error) error {
	if first == nil {
		return next
	}
	return fmt.Errorf("%w; %w", first, next)
}

// A vote is a voter's answer: a grant, or the reason why there is none.
type vote struct {
	voter string
	token int64
	err   error
}

// ask sends a request with that TTL to some of the voters, and yields their answers as they arrive.
func (c *candidate) ask(ctx context.Context, voters, asked []string, ttl time.Duration) iter.Seq[vote] {
	return func(yield func(vote) bool) {
		ctx, cancel := context.WithTimeout(ctx, c.usable())
		defer cancel()
		r := request{To: c.id, Term: ttl, Number: c.token, Voters: voters}
		r.Lease, r.Exact = encodeName(c.name)
		body, err := json.Marshal(r)
		var members []nekton.Member
		for _, name := range asked {
			if m, ok := c.node.Member(name); ok && err == nil {
				members = append(members, m)
			} else if !yield(vote{name, 0, cmp.Or(err, fmt.Errorf("voter %q is not a live member", name))}) {
				return
			}
		}
		for a := range c.node.AskAll(ctx, members, topic, body) {
			var r reply
			if a.Err == nil {
				a.Err = json.Unmarshal(a.Body, &r)
			}
			if !yield(vote{a.Member.Name, r.Number, a.Err}) {
				return
			}
		}
	}
}

// release tells the voters that the lease is free. A voter that misses it keeps its grant until the TTL has passed.
func (c *candidate) release() {
	ctx, cancel := context.WithTimeout(context.Background(), c.ttl/10)
	defer cancel()
	voters := c.node.VoterList().Names
	for range c.ask(ctx, voters, voters, 0) {
	}
}
