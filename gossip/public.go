package gossip

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"github.com/nekton-go/nekton/internal/engine"
)

// A node that accepts plaintext refuses peers at public addresses, until the application names a public address itself: as Listen or
// Advertise, as a seed, or for a known node. A cluster on a private network thus needs no setting, and is closed to the internet.

// publicUse records whether the application has named a public address.
type publicUse struct {
	isNamed atomic.Bool

	search     singleflight.Group
	searchedAt time.Time // when the last search ended; only a search uses it
}

// A search resolves the host names that the application has given. Strangers can start one, so it is bounded.
const (
	searchTimeout    = 5 * time.Second
	searchPause      = 5 * time.Second
	maxSearchLookUps = 16 // at a time
)

// note records an address that the application has named.
func (u *publicUse) note(ip netip.Addr) {
	if engine.IsPublic(ip) {
		u.isNamed.Store(true)
	}
}

// admitsPublic is engine.Config.AdmitsPublic. A peer may connect before this node has had a reason to resolve its name, so a connection
// waits for a search. A cluster that no public host contacts makes none.
func (g *Node) admitsPublic(mayBlock bool) bool {
	u := &g.public
	if mayBlock && !u.isNamed.Load() {
		_, _, _ = u.search.Do("", func() (any, error) {
			if time.Since(u.searchedAt) >= searchPause {
				g.resolveNamedHosts()
				u.searchedAt = time.Now()
			}
			return nil, nil
		})
	}
	return u.isNamed.Load()
}

// resolveNamedHosts resolves the seeds and the known nodes, until one has a public address.
func (g *Node) resolveNamedHosts() {
	g.mu.Lock()
	ctx, cancel := context.WithTimeout(g.ctx, searchTimeout)
	names := slices.Clone(g.seedAddrs)
	for _, r := range g.rows {
		if r.addr != "" {
			names = append(names, g.withPort(r.addr))
		}
	}
	g.mu.Unlock()
	defer cancel()

	var lookUps errgroup.Group
	lookUps.SetLimit(maxSearchLookUps)
	for _, name := range names {
		lookUps.Go(func() error {
			_, _ = g.resolve(ctx, name) // it notes the addresses, and a name that fails has none
			if g.public.isNamed.Load() {
				cancel()
			}
			return nil
		})
	}
	_ = lookUps.Wait()
}
