package batch

import (
	"slices"

	"github.com/nekton-go/nekton/types"
)

// unconfirmed returns the delta of this node's changes that no batch has confirmed. Large values are differences if all members read those.
func (b *Batcher) unconfirmed() []byte {
	if b.cfg.AllReadDiffs() {
		return b.cfg.Store.AppendDeltaDiffs(nil, types.NodeId(b.self), b.submitter.base)
	}
	return b.cfg.Store.AppendDelta(nil, types.NodeId(b.self), b.submitter.base)
}

// hasDiffs reports whether a change has differences, which package store puts into entries of version 0. Release 0.8 rejects those.
func (c *change) hasDiffs() bool {
	return slices.ContainsFunc(c.entries, func(e entry) bool { return e.version == 0 })
}
