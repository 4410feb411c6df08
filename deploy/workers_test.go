package deploy

// This file has the scenarios of the workers, which run examples/shards.

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

const (
	workerCount = 3  // in compose.yaml
	shardCount  = 12 // in examples/shards
)

// Lines in a worker's log.
const (
	shardLine    = `shard (\d+) (?:starts with token (\d+)|stops: .*)`
	responseLine = `(user-\d+: \d+) on \S+$`
	errorLine    = `user-\d+ failed: .*`
)

// replaceWorkers is a rolling deployment: it starts a worker with a new name, stops an old one, and so on.
func (c *cluster) replaceWorkers() {
	var slowest time.Duration
	for _, old := range c.workers {
		// This also runs keygen again, which must keep the key.
		c.compose("up", "-d", "--no-recreate", "--scale", fmt.Sprint("worker=", workerCount+1), "worker")
		c.awaitAlive(voters, memberCount+1)
		began := time.Now()
		c.removeWorker("stop", old)
		slowest = max(slowest, c.eventTime(began, old+" left", voters).Sub(began))
	}
	c.awaitShards()
	c.checkDoctor("after the deployment", "")
	c.record("rolling replacement of the workers", "left after "+c.within("a handoff", slowest, failureLimit), c.falsePositives(nil),
		"–", "–", "")
}

// killWorker kills the owner of a shard, and does not replace it.
func (c *cluster) killWorker() {
	killed := c.awaitShards().by
	began := time.Now()
	c.removeWorker("kill", killed)
	failover := c.within("the failover of shards", c.awaitShards().at.Sub(began), failureLimit)
	detection := "failed after " + c.awaitEvent("a worker's crash", began, killed+" failed", failureLimit, voters)
	falsePositives := c.falsePositives(func(l line) bool { return slices.Contains(l.match, killed) })
	c.record("`docker kill` of a worker", detection, falsePositives, "shards: "+failover, "–", "–")
	c.checkOwners(killed, began)
}

// awaitShards waits until the current workers run all shards, and returns the latest start.
func (c *cluster) awaitShards() (latest line) {
	c.Helper()
	c.await(func() error {
		running := map[string]bool{}
		for _, l := range c.logs(time.Time{}, shardLine, c.workers...) {
			shard, token := l.match[1], l.match[2]
			if token == "" {
				delete(running, shard)
			} else {
				running[shard] = true
				latest = l
			}
		}
		if len(running) != shardCount {
			return fmt.Errorf("only the shards %v run", slices.Sorted(maps.Keys(running)))
		}
		return nil
	})
	return latest
}

// checkNoRequestFailed checks the requests that the workers have sent to each other.
func (c *cluster) checkNoRequestFailed(since time.Time) {
	succeeded := len(c.logs(since, responseLine, c.names()...))
	failed := c.logs(since, errorLine, c.names()...)
	c.Logf("%d requests have succeeded", succeeded)
	if succeeded == 0 || len(failed) > 0 {
		c.Errorf("these requests have failed: %v", failed)
	}
}

// checkOwners checks the whole run: a shard had one owner at a time, each with a higher token, and no acknowledged count was lost.
func (c *cluster) checkOwners(killed string, killedAt time.Time) {
	starts := map[string]line{} // the latest of each shard
	running := map[string]bool{}
	for _, l := range c.logs(time.Time{}, shardLine, c.names()...) {
		shard, token := l.match[1], l.match[2]
		if token == "" {
			running[shard] = false
			continue
		}
		if previous, ok := starts[shard]; ok && previous.by != l.by {
			hasCrashed := previous.by == killed && l.at.After(killedAt)
			if running[shard] && !hasCrashed {
				c.Errorf("two owners:\n%v\n%v", previous, l)
			}
			if l.token() <= previous.token() {
				c.Errorf("the token has not risen:\n%v\n%v", previous, l)
			}
		}
		starts[shard] = l
		running[shard] = true
	}
	counts := map[string]line{}
	for _, l := range c.logs(time.Time{}, responseLine, c.names()...) {
		if earlier, ok := counts[l.match[1]]; ok {
			c.Errorf("an increment was lost:\n%v\n%v", earlier, l)
		}
		counts[l.match[1]] = l
	}
}
