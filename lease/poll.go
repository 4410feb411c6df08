package lease

import (
	"context"
	"hash/crc32"
	"slices"
	"time"
)

// pollAll returns nil if a quorum would grant the lease, like the pre-vote of Raft. So a candidate that cannot win takes no grants away
// from one that can: it reaches too few voters, or too few that are past their quiet period, or is too slow for two rounds.
func (c *candidate) pollAll(ctx context.Context, voters []string) error {
	ctx, cancel := context.WithTimeout(ctx, c.pollTimeout())
	defer cancel()
	began := time.Now()
	if err := c.poll(ctx, voters, voters); err != nil {
		return err
	}
	c.latency = time.Since(began)
	return nil
}

// pollOne asks a single voter, which keeps waiting cheap while the lease is held. Only a prompt refusal of a held lease ends the attempt,
// so a failed voter delays it little. After a wake-up, the answer no longer matters.
func (c *candidate) pollOne(ctx context.Context, voters []string) error {
	leave, err := c.enter(ctx, c.waitingPolls)
	if err != nil {
		return err
	}
	defer leave()
	ctx, cancel := context.WithTimeout(ctx, c.voterPollTimeout())
	defer cancel()
	defer context.AfterFunc(c.woken, cancel)()
	return c.poll(ctx, voters, []string{c.voterToPoll(voters)})
}

// poll returns nil if more than half of the asked voters would grant the lease.
func (c *candidate) poll(ctx context.Context, voters, asked []string) error {
	_, err := c.collect(ctx, c.request(voters, pollTerm), asked, c.pollGrace())
	return err
}

// voterToPoll returns this node if it is a voter, and otherwise a live voter that is chosen by the lease's name.
//
// One voter can have a stale grant for a whole TTL: it has missed a release, or has read an abandoned request after a pause. So while
// no member announces that it is the holder, a waiting candidate moves on to the next voter ten times per TTL.
func (c *candidate) voterToPoll(voters []string) string {
	turn := uint64(crc32.ChecksumIEEE([]byte(c.name)))
	if _, isAnnounced := c.node.LeaseHint(c.name); !isAnnounced {
		turn += uint64(c.clock().wall / c.pollTurnTime())
	} else if slices.Contains(voters, c.node.Name()) {
		return c.node.Name()
	}
	first := turn % uint64(len(voters))
	order := slices.Concat(voters[first:], voters[:first])
	return order[max(0, slices.IndexFunc(order, c.isAlive))]
}
