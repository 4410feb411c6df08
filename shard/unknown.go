package shard

import (
	"context"
	"errors"
	"time"

	"github.com/nekton-go/nekton"
)

// ErrUnknownKey means that [Group.Route] has given up, because no member has the key in its list. The request was not handled.
var ErrUnknownKey = errors.New("no member has the key in its list")

const (
	// unknownAfter is how long Route waits for a key to appear in some member's list. It allows for an application that routes a request
	// just before it calls SetKeys.
	unknownAfter = 5 * time.Second

	// lookUpTimeout is how long a member may take to say whether it has a key.
	lookUpTimeout = 2 * time.Second
)

// The responses to a request on the topic "keys", whose body is a key.
const (
	keyListed   = "1"
	keyUnlisted = "0"
)

// isUnknown reports whether it is certain that no member has a key. Members publish only the hashes of their lists, so it asks one member
// for each list that differs from this node's.
func (g *Group) isUnknown(ctx context.Context, key, owner string) bool {
	peers := g.view.Load().peers
	isCovered := map[uint64]bool{0: true} // by hash
	if own := g.currentKeys(); own != nil {
		if own.has(key) {
			return false
		}
		isCovered[own.hash] = true
	}
	if peers[owner].List == 0 { // the owner is restarting
		return false
	}

	// The order is random, so a member that cannot respond is not asked every time.
	var asked []nekton.Member
	for name, p := range peers {
		if !isCovered[p.List] {
			isCovered[p.List] = true
			asked = append(asked, nekton.Member{Name: name})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	for answer := range g.node.AskAll(ctx, asked, g.config.key("keys"), []byte(key)) {
		if string(answer.Body) != keyUnlisted {
			return false
		}
	}
	return true
}

// handleLookUp tells a member whether this node has a key.
func (g *Group) handleLookUp(m nekton.Message) ([]byte, error) {
	switch own := g.currentKeys(); {
	case own == nil:
		return nil, errors.New("this member has no list of keys")
	case own.has(string(m.Body)):
		return []byte(keyListed), nil
	}
	return []byte(keyUnlisted), nil
}

// currentKeys returns the list of Run or SetKeys, or nil if there is none.
func (g *Group) currentKeys() *keyList {
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.runner.Load(); r != nil {
		return r.wantedKeys.Load()
	}
	return g.keys
}
