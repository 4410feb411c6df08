package repair

import (
	"slices"

	"github.com/nekton-go/nekton/swim/member"
)

// A Row is what we know about a member, as it travels on a stream.
type Row struct {
	member.Claim
	Values []byte // a digest of what the sender holds of its values; made and read by the application
}

// Buckets is how many there are: see member.Buckets.
const Buckets = member.Buckets

// Sums is the fingerprint of a table by buckets: see member.View.Sums.
func Sums(view member.View) []uint64 { return view.Sums() }

// Differ lists the buckets whose sums are not equal; all, if there are none on the other side.
func Differ(ours, theirs []uint64) (buckets []uint8) {
	for b := range ours {
		if len(theirs) != len(ours) || theirs[b] != ours[b] {
			buckets = append(buckets, uint8(b))
		}
	}
	return buckets
}

// Rows lists the members in some buckets, also the dead.
func Rows(view member.View, buckets []uint8) (rows []Row) {
	if len(buckets) == 0 {
		return nil
	}
	rows = slices.Grow(rows, view.Len()*min(len(buckets), Buckets)/Buckets)
	for m := range view.In(buckets) {
		rows = append(rows, Row{Claim: m.Claim})
	}
	return rows
}

// All lists all members.
func All(view member.View) []Row { return Rows(view, Differ(make([]uint64, Buckets), nil)) }

// Better lists the rows of some buckets in which we know more of a member than the other side.
func Better(view member.View, buckets []uint8, theirs []Row) (rows []Row) {
	if len(buckets) == 0 {
		return nil
	}
	known := make(map[string]*Row, len(theirs))
	for i := range theirs {
		known[theirs[i].Name] = &theirs[i]
	}
	for m := range view.In(buckets) {
		if their := known[m.Name]; their == nil || newer(m.Claim, their.Claim) {
			rows = append(rows, Row{Claim: m.Claim})
		}
	}
	return rows
}

// Apart lists the names of those who are alive in the table of another member, if we are not. rows are those of the buckets
// in which that table differs from ours.
func Apart(view member.View, buckets []uint8, rows []Row) (names []string) {
	self := view.Self()
	if len(buckets) == 0 && len(rows) > 0 { // it was cut off, and lists only itself
		return []string{rows[0].Name}
	}
	if !slices.Contains(buckets, uint8(self.Bucket())) {
		return nil
	}
	for _, r := range rows {
		if r.Name == self.Name && r.State.Live() && r.Stamp.Life == self.Stamp.Life {
			return nil
		} else if r.State.Live() {
			names = append(names, r.Name)
		}
	}
	for m := range view.All() {
		if m.State.Live() && !slices.Contains(buckets, uint8(m.Bucket())) {
			names = append(names, m.Name)
		}
	}
	return names
}

// newer reports whether a claim says more than another one.
func newer(a, b member.Claim) bool {
	if order := a.Stamp.Life.Compare(b.Stamp.Life); order != 0 {
		return order > 0
	}
	return a.Stamp.Incarnation > b.Stamp.Incarnation || a.Stamp.Incarnation == b.Stamp.Incarnation && a.State > b.State
}
