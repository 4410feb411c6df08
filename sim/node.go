package sim

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"net/netip"
	"strings"
	"time"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/types"
)

// Ready is all that the owner of a node has to do.
type Ready struct {
	Packets []Packet      // datagrams to send
	Dials   []Dial        // streams to open
	Events  []Event       // what has happened
	Next    time.Duration // when to call Tick
}

// A Packet is a datagram to send.
type Packet struct {
	To   netip.AddrPort
	Data []byte
}

// A Dial is a stream to open.
type Dial struct {
	Stream  uint64
	To      netip.AddrPort
	Frame   []byte        // the first, to be sent when it is open
	Timeout time.Duration // from now to the end of the stream
}

// A Node is a member without I/O. now is its own monotonic clock, wall its own wall clock, which may
// jump. After each input the owner calls Ready.
type Node interface {
	// Receive takes a datagram.
	Receive(now time.Duration, from netip.AddrPort, packet []byte)
	// Tick does what was due at or before now.
	Tick(now time.Duration, wall time.Time)
	// Ready is all that the owner has to do. It is valid until the next call.
	Ready(now time.Duration) Ready

	// Accept: somebody else has opened a stream.
	Accept(now time.Duration, from netip.AddrPort) (stream uint64)
	// Frame takes a frame of a stream, ours or theirs. A reply that is nil is not sent. Without
	// more the stream ends after the reply.
	Frame(now time.Duration, stream uint64, frame []byte) (reply []byte, more bool)
	// Broken: a stream could not be opened, or ended early. The error of a refused connection
	// wraps syscall.ECONNREFUSED.
	Broken(now time.Duration, stream uint64, err error)

	// Join makes addresses the seeds, and joins through them if the node knows nobody.
	Join(now time.Duration, seeds []netip.AddrPort)
	// SetVoters names the members that count for quorum.
	SetVoters(now time.Duration, names []string)
	// Publish changes a value of the node, Delete removes one.
	Publish(now time.Duration, key string, value []byte) error
	Delete(now time.Duration, key string)
	// Leave says goodbye. Departed follows when others have heard it, or nobody is left.
	Leave(now time.Duration)

	// Members are all members that the node knows, itself and the dead included.
	Members() iter.Seq[member.Member]
	// Member is one of them.
	Member(name string) (member.Member, bool)
	// Value is the node's copy of a value of a member, or a value of its own.
	Value(of, key string) (value []byte, ok bool)
	// Status is UP while the node is in quorum.
	Status() types.NodeStatus
	// Describe says what is in a datagram, for people.
	Describe(packet []byte) string
}

// A setup is what a process is started with.
type setup struct {
	Settings
	Name string
	Addr netip.AddrPort
	Now  time.Duration
	Wall time.Time
	Rand *rand.Rand

	Scratch *scratch // nil: the node has its own
}

// An Event is something that has happened at a node.
type Event struct {
	Kind Kind
	Name string // the member that it is about
	By   string // of Suspected and Failed: the accuser
	Err  error  // of Ended
}

// A Kind is what has happened.
type Kind uint8

// What happens to members, and to the node itself.
const (
	Joined    Kind = iota + 1 // a member is alive that was not, or began a new life
	Suspected                 // a member has not answered
	Refuted                   // a suspect is alive; or the node itself has said that it is
	Failed                    // a suspect has not refuted in time
	Departure                 // a member has left
	Explained                 // a member that was dead turns out to have left
	Published                 // a member has changed what it publishes
	CutOff                    // the node hears nobody
	Connected                 // and hears somebody again
	NewStatus                 // the own status in the API of package gossip is Name now
	Departed                  // the own goodbye was heard, or nobody is left to hear it: the process may end
	Ended                     // the node can take no part: it was refused, or a later process has its name

	MajorityLost   // nekton.Node.InMajority has turned false
	MajorityGained // it has turned true
)

// String says what has happened to a member.
func (k Kind) String() string {
	return [...]string{
		"", "alive", "suspect", "refuted", "dead", "left", "had left", "has published", "hears nobody", "hears somebody", "",
		"has been heard", "ends", "InMajority false", "InMajority true",
	}[k]
}

// String describes the event in a few words.
func (e Event) String() string {
	words := strings.TrimSpace(e.Name + " " + e.Kind.String())
	if e.By != "" {
		words += ", says " + e.By
	}
	if e.Err != nil {
		words = fmt.Sprintf("%s: %v", words, e.Err)
	}
	return words
}
