package swim

import (
	"cmp"

	"github.com/nekton-go/nekton/internal/dialect"
	"github.com/nekton-go/nekton/swim/repair"
)

// speakMemberlist sets how the members of memberlist behave, if their wire is spoken. The dialect then says what they leave
// out. No other code of this package asks which wire it is. Around it, package node leaves values and messages to the program
// there, and package engine calls the program for them.
func (cfg *Config) speakMemberlist() *dialect.Dialect {
	if !cfg.Wire.Memberlist() {
		return nil
	}
	cfg.Self.Stamp = dialect.Stamp(cfg.Self.Stamp.Life)
	cfg.Confirmations = cmp.Or(max(0, cfg.SuspicionMult-2), -1)
	cfg.IgnoreRefusals, cfg.BelieveDeaths, cfg.GossipAll, cfg.WholeTables, cfg.Moves = !cfg.DetectCrashes, true, true, true, true
	return dialect.New(cfg.Rand, cfg.Payloads)
}

// A Selection is a program's choice of the members that get news and tables.
type Selection struct {
	Names  map[string]bool
	Always string // the member that is chosen each time; empty: none
}

// Select restricts which members get news and tables; nil: all do.
func (c *Core) Select(s *Selection) { c.selection = (*dialect.Selection)(s) }

// completeFrame adds what a table leaves out that answers ours: that it is an answer, and whose table it is.
func (c *Core) completeFrame(dial *Dial, f *Frame) {
	if c.dialect == nil || dial == nil || f.Kind != FrameOpen {
		return
	}
	f.Kind, f.Buckets, f.Print = FrameAnswer, repair.Differ(repair.Sums(c.view), nil), dialect.Fingerprint(f.Rows)
	if owner := dialect.Owner(f.Rows, dial.To, dial.Name); owner.Name != "" {
		f.From = owner
	}
}
