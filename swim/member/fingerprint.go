package member

import "slices"

// Extension: fingerprints. A sum of hashes over the live members shows whether two lists differ, so that anti-entropy (package repair)
// sends nothing while they agree. A sum does not depend on the order of the members, and follows a change in constant time. It
// ignores who is suspect, since a suspicion ends in a refutation or a death, and either changes the sum.
type fingerprint struct {
	total   uint64
	buckets [Buckets]uint64
}

// Buckets is the number of groups into which the hash of the name divides the members. A push-pull sends only the buckets that differ.
const Buckets = 64

// Bucket returns the number of the member's bucket.
func (m *Member) Bucket() int { return bucketOf(m.Place) }

func bucketOf(place uint64) int { return int(place % Buckets) }

// Fingerprint returns the fingerprint of the list, which is never 0.
func (v View) Fingerprint() uint64 { return max(v.t.fingerprint.total, 1) }

// Sums returns the fingerprint of each bucket.
func (v View) Sums() []uint64 { return slices.Clone(v.t.fingerprint.buckets[:]) }

// Publish sets the hash of a member's metadata, which is part of the fingerprint.
func (t *Table) Publish(name string, values uint64) {
	m := t.edit(name)
	if m != nil && m.Values != values {
		m.Values = values
		t.updateFingerprint(m)
	}
}

// rehashEntry updates the fingerprint after setState. A new instance starts without metadata.
func (t *Table) rehashEntry(m, was *entry) {
	if m.Stamp.Life != was.Stamp.Life {
		m.Values = 0
	}
	t.updateFingerprint(m)
}

func (t *Table) updateFingerprint(m *entry) {
	var sum uint64
	if m.State.Live() {
		sum = Hash(m.Name, m.Stamp.Generation, m.Stamp.Boot, uint64(m.Stamp.Incarnation), m.Values)
	}
	t.fingerprint.total += sum - m.Sum
	t.fingerprint.buckets[bucketOf(m.Place)] += sum - m.Sum
	m.Sum = sum
}
