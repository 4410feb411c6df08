package shard

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/swim/member"
)

const (
	minBackoff = time.Second
	maxBackoff = 30 * time.Second // a call that has run for so long starts the backoff anew

	// newTokenEvery limits the rosters that are issued only for failing keys, because every member has to acknowledge each.
	newTokenEvery = maxBackoff

	// errorsPerMinute limits the log. Keys share its slots by hash, so that one that always fails does not hide the errors of all others.
	errorsPerMinute = 8
	maxLoggedError  = 1000 // bytes
)

// A retry says when a key that has failed may start again. The zero value allows that at once.
type retry struct {
	backoff time.Duration
	due     time.Time
}

// next returns the retry after a call that has run for some time, and failed.
func (r retry) next(now time.Time, ran time.Duration) retry {
	backoff := min(2*r.backoff, maxBackoff)
	if backoff == 0 || ran >= maxBackoff {
		backoff = minBackoff
	}
	wait := backoff/2 + rand.N(backoff/2) // keys that failed together do not all return together
	return retry{backoff: backoff, due: now.Add(wait)}
}

// hasFailedToken reports whether a call has failed with the roster's number as its token. Storage may have rejected that, and only another
// roster gives the key a higher one.
func (v *view) hasFailedToken() bool {
	for _, p := range v.peers {
		if p.Serves && p.FailedToken == v.Number {
			return true
		}
	}
	return false
}

// reportFailure counts and logs the error of a call of Serve.
func (g *Group) reportFailure(key string, err error) {
	g.mu.Lock()
	g.stats.Failures++
	g.mu.Unlock()
	if g.pace.Due(fmt.Sprint("key ", member.Hash(key)%errorsPerMinute)) {
		text := logs.Cut(fmt.Sprint(err), maxLoggedError)
		g.log.Warn("nekton: shard key failed, and will be retried", "key", logs.Cut(key, maxShown), "error", text)
	}
}
