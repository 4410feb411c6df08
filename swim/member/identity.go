package member

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"time"
)

// A Life is one run of a process under a name. The program gives the generation; the boot
// is the wall clock at the start. Of two processes that have one name and both answer, the
// one with the higher life keeps it. On memberlist's wire there are no lives: all are zero.
type Life struct{ Generation, Boot uint64 }

// Compare returns -1, 0 or 1, as cmp.Compare does.
func (a Life) Compare(b Life) int {
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Boot, b.Boot))
}

// NewLife is the life of a process that starts now. The last bits are random, so that two processes
// that start at once under one name usually have different lives.
func NewLife(generation uint64, wall time.Time, rng *rand.Rand) Life {
	return Life{generation, uint64(wall.UnixMilli())<<8 | rng.Uint64N(1<<8)}
}

// Hours is when the life began, in hours since 1970.
func (a Life) Hours() uint64 { return a.Boot >> 8 / 3_600_000 }

// Near reports whether two processes have started within ten seconds, by their clocks.
func (a Life) Near(b Life) bool {
	const near = 10_000 << 8
	return a != Life{} && a.Boot-b.Boot+near <= 2*near
}

// A Stamp orders what is claimed about one life of a member. Only the member itself raises
// its incarnation (SWIM §4.2).
type Stamp struct {
	Life
	Incarnation uint32
}

// A State is what a member is held to be. Of two states at one incarnation the later in
// this list wins.
type State uint8

const (
	Unknown State = iota // not in the table
	Alive
	Suspect // it did not answer, and may refute
	Dead
	Left // it said that it goes
)

// Live reports whether a member is probed and gossiped to.
func (s State) Live() bool { return s == Alive || s == Suspect }

func (s State) String() string {
	return [...]string{"unknown", "alive", "suspect", "dead", "left"}[s]
}

// A Claim says in which state a member is. Claims are what gossip carries.
type Claim struct {
	Name    string
	Addr    netip.AddrPort  // where it lives: for a member that has answered us, where it did
	Named   *netip.AddrPort // where it says that it lives, if it answers us elsewhere; nil for most
	Stamp   Stamp
	State   State
	Refused bool   // suspect: it refused a connection of the accuser
	From    string // suspect or dead: the accuser

	// Carried for programs on memberlist's wire, and not read here.
	Meta     []byte
	Versions [6]byte
	Long     bool // an address of IPv4 is written in 16 bytes
}

// A Member is a row of the table.
type Member struct {
	Claim
	Since     time.Duration // when it came into its state
	Came      time.Duration // when this life was listed
	Heard     time.Duration // when something last came from it
	Suspicion Suspicion     // while it is suspect
	Values    uint64        // a hash of what it publishes
	Place     uint64        // on the ring: the hash of its name
	Sum       uint64        // its share of the fingerprint of the table; the dead have none

	// Deprecated: it is always false. A refused connection alone no longer shortens a suspicion.
	Filtered bool
}

// Buckets divide the members by the hash of their names. Two tables that differ in one member
// send each other one bucket.
const Buckets = 64

// Bucket is the number of the bucket that a member is in.
func (m *Member) Bucket() int { return int(m.Place % Buckets) }
