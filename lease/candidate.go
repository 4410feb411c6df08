package lease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

// A candidate is one attempt to acquire a lease and, if that succeeds, its holder. Each attempt has its own ID, so that the delayed
// release of an earlier attempt cannot end its grants.
type candidate struct {
	*Leases
	name, id string
	ttl      time.Duration
	token    int64
	began    moment          // when it sent the requests that its quorum of grants answered
	latency  time.Duration   // how long a quorum took to answer its poll; zero if none has
	freeze   *freezeDetector // nil until it has a token
}

func newID() string { return fmt.Sprintf("%016x", rand.Uint64()) }

// acquire retries until a quorum of voters grants the lease.
func (l *Leases) acquire(ctx context.Context, name string, ttl time.Duration) (*candidate, error) {
	var stall stall
	var err error
	for {
		c := &candidate{Leases: l, name: name, id: newID(), ttl: ttl}
		err = c.try(ctx, isHeld(err))
		if err == nil {
			return c, nil
		}
		if closed := l.node.CloseCause(); closed != nil || errors.Is(err, errNoVoters) {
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

// backoff returns the pause after a failed attempt. The jitter separates competing candidates. One that got past its poll has probably
// collided with another, and on a slow network needs more jitter to get out of its way.
func (c *candidate) backoff() time.Duration {
	return c.ttl/20 + rand.N(c.ttl/10+min(4*c.latency, c.ttl))
}

var errNoVoters = fmt.Errorf("%w: the node has no voters: set Config.Voters", ErrConfig)

// usable is how long a holder relies on a grant. The rest of the TTL covers clock drift, and the time that the application needs to stop.
func (c *candidate) usable() time.Duration { return c.ttl - c.ttl/10 }

// left returns for how much longer the candidate can rely on its grants.
func (c *candidate) left() time.Duration { return c.usable() - c.clock().since(c.began) }

func (c *candidate) expired() bool { return c.left() <= 0 }

// try makes one attempt. If it fails, it releases the grants that it may have collected. wasHeld says that the previous attempt found
// the lease held.
func (c *candidate) try(ctx context.Context, wasHeld bool) error {
	voters := c.node.VoterList()
	if len(voters.Names) == 0 {
		return errNoVoters
	}
	if err := cmp.Or(c.checkHealth(), c.checkQuorum(voters)); err != nil {
		return err
	}
	if wasHeld {
		if err := c.pollOne(ctx, voters.Names); isHeld(err) {
			return err
		}
	}
	if err := c.pollAll(ctx, voters.Names); err != nil {
		return err
	}
	err := c.runRounds(ctx, voters.Names)
	if err != nil {
		c.release()
	}
	return err
}

// tokenPause is how long a candidate waits before it uses its token. A token is one more than a clock reading in milliseconds, or than
// an earlier token, so the pause keeps tokens from running ahead of the fastest voter's clock. The extra tenth covers clock drift.
const tokenPause = 1100 * time.Microsecond

// runRounds acquires the lease in two rounds. The first learns the highest token, and the second records the next one with a quorum.
func (c *candidate) runRounds(ctx context.Context, voters []string) error {
	c.began = c.clock()
	highest, err := c.runRound(ctx, voters)
	if err != nil {
		return err
	}
	c.token = highest + 1
	c.freeze = newFreezeDetector(c.ttl, voters, c.began, c.token)
	time.Sleep(tokenPause)
	second := c.clock()
	if _, err = c.runRound(ctx, voters); err != nil {
		return err
	}
	if c.expired() { // another candidate may have held the lease between the rounds, with a higher token
		return errors.New("the voters responded too late")
	}
	c.began = second
	return nil
}

// runRound collects grants from a quorum. Its grants block other candidates, so it waits only a few times as long as the poll took.
func (c *candidate) runRound(ctx context.Context, voters []string) (highest int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.ttl/5+4*c.latency)
	defer cancel()
	return c.collect(ctx, c.request(voters, c.ttl), voters, c.ttl/100+c.latency)
}

// release tells the voters that the lease is free. A voter that misses it keeps its grant until the TTL has passed.
func (c *candidate) release() {
	ctx, cancel := context.WithTimeout(context.Background(), c.ttl/10)
	defer cancel()
	voters := c.node.VoterList().Names
	for range c.ask(ctx, c.request(voters, 0), voters) {
	}
}

// join appends an error to another one, which may be nil, on one line.
func join(first, next error) error {
	if first == nil {
		return next
	}
	return fmt.Errorf("%w; %w", first, next)
}
