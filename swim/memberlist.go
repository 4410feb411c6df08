package swim

import (
	"cmp"
	"time"

	"github.com/nekton-go/nekton/internal/dialect"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// Extension: memberlist's wire protocol, for clusters that also have memberlist or serf nodes. The differences in behavior are named
// fields of Config, and package dialect supplies what the messages omit. No other file asks which wire protocol is in use.

// adaptToWire sets the fields that describe memberlist nodes and returns a dialect, or does nothing and returns nil.
func (cfg *Config) adaptToWire() *dialect.Dialect {
	if !cfg.Wire.Memberlist() {
		return nil
	}
	cfg.Self.Stamp = dialect.Stamp(cfg.Self.Stamp.Life)
	cfg.Confirmations = cmp.Or(max(0, cfg.SuspicionMult-2), -1)
	cfg.IgnoreRefusals, cfg.BelieveDeaths, cfg.GossipAll, cfg.WholeTables, cfg.Moves = !cfg.DetectCrashes, true, true, true, true
	return dialect.New(cfg.Rand, cfg.Payloads)
}

// apply applies an update from a peer, and reports a conflicting address as memberlist does.
func (c *Core) apply(now time.Duration, update *member.Claim, trust member.Trust) member.Change {
	m := c.view.Get(update.Name)
	if c.cfg.Moves && update.State == member.Alive && m.State.Live() && update.Addr != m.Addr && !m.Addr.Addr().IsUnspecified() {
		c.ready.Rivals = append(c.ready.Rivals, *update)
	}
	return c.members.Apply(now, *update, trust)
}

// Update sets this node's Meta, and disseminates it.
func (c *Core) Update(now time.Duration, meta []byte) {
	c.handleChanges(now, c.members.Update(now, meta))
}

// A Selection is the application's choice of the members that get gossip and push-pulls.
type Selection struct {
	Names  map[string]bool
	Always string // a member that is chosen every time; empty: none
}

// Select restricts gossip and push-pulls to some members. nil removes the restriction.
func (c *Core) Select(s *Selection) { c.selection = (*dialect.Selection)(s) }

// announceToSelected disseminates this node's entry again after a join, since other members' selections may exclude the newcomer.
func (c *Core) announceToSelected(change member.Change) {
	if c.selection != nil && change.Member.State.Live() && !change.Was.Live() {
		c.updates.Add(c.cfg.Self.Name, false)
	}
}

// completeFrame adds what memberlist's response to a push-pull omits: that it is a response, and who sent it.
func (c *Core) completeFrame(dial *Dial, f *Frame) {
	if c.dialect == nil || dial == nil || f.Kind != FrameOpen {
		return
	}
	f.Kind, f.Buckets, f.Print = FrameAnswer, repair.Differ(repair.Sums(c.view), nil), dialect.Fingerprint(f.Rows)
	if sender := dialect.Owner(f.Rows, dial.To, dial.Name); sender.Name != "" {
		f.From = sender
	}
}
