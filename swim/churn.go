package swim

import "time"

// Extension: churn, which repair/churn.go explains. This part keeps gossip from causing push-pulls by itself.
//
// A packet's fingerprint covers the metadata in that packet, which the caller merges only after Receive. So the two fingerprints differ at
// first although nothing is lost, and under steady change they are never seen to agree. A differing one therefore waits for Ready.

// A pendingPrint is a fingerprint that differed when its packet arrived. The zero value is none.
type pendingPrint struct {
	sender      string
	fingerprint uint64
}

// notePrint compares the fingerprint of a packet, or postpones that if the packet's metadata may remove the difference.
func (c *Core) notePrint(now time.Duration, sender string, p *Packet) {
	c.comparePendingPrint(now)
	if len(p.Pieces) > 0 && p.Print != c.view.Fingerprint() {
		c.pendingPrint = pendingPrint{sender, p.Print}
		return
	}
	c.compareFingerprint(now, sender, p.Print)
}

// comparePendingPrint acts on a difference that has outlasted the merge. One that has not cancels no push-pull, because the caller may have
// asked for one in the meantime.
func (c *Core) comparePendingPrint(now time.Duration) {
	pending := c.pendingPrint
	c.pendingPrint = pendingPrint{}
	if pending.fingerprint != 0 && pending.fingerprint != c.view.Fingerprint() {
		c.compareFingerprint(now, pending.sender, pending.fingerprint)
	}
}
