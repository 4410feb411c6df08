package batch

import (
	"github.com/nekton-go/nekton/internal/diffstore"
	"github.com/nekton-go/nekton/types"
)

// unconfirmed returns the delta of this node's changes that no batch has confirmed, with the differences that all members read.
func (b *Batcher) unconfirmed() []byte {
	return b.diffs.Delta(types.NodeId(b.self), b.submitter.base, b.cfg.CommonDiffLevel())
}

// diffLevel returns the level that a member needs to read a change.
func (c *change) diffLevel() (level diffstore.Level) {
	for _, e := range c.entries {
		level = max(level, diffstore.LevelOf(e.version, e.value))
	}
	return level
}
