package report

import (
	"net/netip"
	"time"
)

// A Question says how much a node is to tell. The zero value asks for all that it knows.
type Question struct {
	// Summary leaves out members that are alive and well, and the older half of what has happened. The answer of a
	// large cluster is then a hundred times shorter.
	Summary bool `json:"summary,omitempty"`
	// Try makes the node try out its ways to other members first: short and long packets, and streams. That takes a second.
	// In a large cluster it tries some of them.
	Try bool `json:"try,omitempty"`
	// NoValues leaves out what members publish.
	NoValues bool `json:"noValues,omitempty"`
	// Stranger leaves out, too, what programs have written. A node sets it for hosts without a member that have no key.
	Stranger bool `json:"stranger,omitempty"`
	// Of is the member that is to answer, if it is another one than the node that is asked. So it is enough to reach one node.
	Of string `json:"of,omitempty"`
	// Referred tells the [Source] that the address comes from another node's answer and not from the user. The Source then refuses
	// addresses that it has no reason to dial, with [ErrNotDialed]. It is not sent.
	Referred bool `json:"-"`
}

// An Answer is what one node knows. Durations are in nanoseconds when it is JSON.
//
// An answer has at most 16 MiB of JSON, of which values take about 4 MiB at most, shared equally among the members. A value is cut to
// 1 KiB. If its encoding is longer than 4 KiB, only its size is shown, or the beginning of a string.
type Answer struct {
	Name    string         `json:"name"`
	Addr    netip.AddrPort `json:"addr"`    // where others reach it
	Release string         `json:"release"` // of nekton
	Began   time.Time      `json:"began"`   // when it became a member
	Time    time.Time      `json:"time"`    // its clock when it made this answer

	// Settings are those that should be the same on all nodes, as texts, by their names in nekton.Config.
	Settings map[string]string `json:"settings"`
	Voters   []string          `json:"voters,omitempty"` // the members that count for the majority, sorted
	Majority bool              `json:"majority"`         // it is in the majority
	Keys     []string          `json:"keys,omitempty"`   // fingerprints of its keys; the first one encrypts

	// MissingVoters are the Voters that do not count for this node at the moment, sorted: see nekton.Node.Voters. Older nodes omit it.
	MissingVoters []string `json:"missingVoters,omitempty"`
	// ConflictingVoters is another voter list that a quorum of its own members has. While there is one, this node has no quorum.
	ConflictingVoters []string `json:"conflictingVoters,omitempty"`

	Joined  bool          `json:"joined"`            // it knows the others, or there is nobody to join
	Health  int           `json:"health"`            // the local health score: 0 is healthy, 7 the worst
	Late    time.Duration `json:"late,omitempty"`    // how much too late its process was woken in the last minute, at worst
	Alone   bool          `json:"alone,omitempty"`   // nobody answers it
	Unheard bool          `json:"unheard,omitempty"` // others answer it, and cannot reach it

	// Truncated says that values, or in an extreme case healthy members, were left out to keep the answer within its limit. For more
	// of one member's values, ask that member for a summary.
	Truncated bool `json:"truncated,omitempty"`

	Stranger bool      `json:"stranger,omitempty"` // what programs have written is left out: see Question
	Summary  bool      `json:"summary,omitempty"`  // members that are alive and well are left out
	Alive    int       `json:"alive"`              // how many members it holds alive, itself included
	Table    uint64    `json:"table,string"`       // a hash of them: nodes that agree have the same
	Members  []Member  `json:"members"`            // sorted by name; those that failed or left during the last day are among them
	Unmet    []Unmet   `json:"unmet,omitempty"`    // who wants to be a member, and does not answer
	Changes  []Change  `json:"changes"`            // what has happened, the latest last
	Refused  []Refusal `json:"refused,omitempty"`  // what it has received and not taken, by reason
}

// The states of a [Member].
const (
	Alive   = "alive"
	Suspect = "suspect" // it does not answer at the moment
	Failed  = "failed"  // it did not answer for too long
	Left    = "left"    // it said that it leaves
)

// A Member is what one node knows about another, or about itself.
type Member struct {
	Name    string         `json:"name"`
	Addr    netip.AddrPort `json:"addr"` // where this node reaches it
	State   string         `json:"state"`
	Since   time.Time      `json:"since"`             // when this node learned of that state
	Why     *Why           `json:"why,omitempty"`     // why it is suspect or failed
	Release string         `json:"release,omitempty"` // of nekton; empty if it has not told
	Check   string         `json:"check,omitempty"`   // what its program says is wrong with it: see nekton.Config.Check
	Names   netip.AddrPort `json:"names,omitzero"`    // the address that it gives to others, if this node reaches it at another one

	Heard     time.Time     `json:"heard"`               // when something last came from it
	RoundTrip time.Duration `json:"roundTrip,omitempty"` // how long it takes to answer; 0: not measured yet
	Path      Path          `json:"path,omitempty"`      // what does not get through to it: see Question.Try

	Foreign bool `json:"foreign,omitempty"` // it speaks memberlist's wire, and can tell nothing

	Values map[string]any `json:"values,omitempty"` // what it publishes; long ones are cut. Strangers see none without a key
}

// A Path says what a member did not answer when a node tried all ways to it.
type Path string

const (
	Untried   Path = ""
	Good      Path = "good"       // it has answered everything
	NoPackets Path = "no packets" // it answers by TCP only
	NoStreams Path = "no streams" // it answers by UDP only
	NoLong    Path = "no long"    // it answers short packets only
	Refusing  Path = "refuses"    // its host says that nothing listens there
	Rejecting Path = "rejects"    // it has other keys, or belongs to another cluster
	Hanging   Path = "hangs"      // its host accepts a connection, and nothing answers
	Nothing   Path = "nothing"    // it did not answer anything
)

// Bad reports whether something did not get through.
func (p Path) Bad() bool { return p != Untried && p != Good }

// A Why says why a node holds a member suspect or failed.
type Why struct {
	Accusers []string      `json:"accusers,omitempty"` // who got no answer from it, the first one first
	Waited   time.Duration `json:"waited,omitempty"`   // how long it had to object before it was failed
	Refused  bool          `json:"refused,omitempty"`  // its host refused a connection, so nothing listens there
	Others   bool          `json:"others,omitempty"`   // other members were suspect at the same time
	Alone    bool          `json:"alone,omitempty"`    // nobody at all answered this node
	Told     bool          `json:"told,omitempty"`     // others said first that it has failed
	Health   int           `json:"health,omitempty"`   // the health score of this node when it got no answer
}

// A Change is something that has happened to a member, or to the node itself.
type Change struct {
	Time   time.Time      `json:"time"`
	Member string         `json:"member"`
	What   string         `json:"what"` // a state, or one of the constants below
	Addr   netip.AddrPort `json:"addr,omitzero"`
	Why    *Why           `json:"why,omitempty"`
}

// What happens besides a new state.
const (
	Started   = "started" // the node itself
	Joined    = "joined"
	Returned  = "came back"
	Restarted = "restarted"
	Moved     = "moved"
	Rivalled  = "has a rival" // another process has the name of this node
	Gained    = "gained the majority"
	Lost      = "lost the majority"
)

// An Unmet says that it is a member, and does not answer at the address that it names.
type Unmet struct {
	Name string         `json:"name"`
	Addr netip.AddrPort `json:"addr"` // that it names
	Time time.Time      `json:"time"` // when it was last asked in vain
}

// A Refusal is what a node has received and not taken, for one reason.
type Refusal struct {
	Reason string     `json:"reason"` // as in the metric nekton_refused_total
	Cause  string     `json:"cause"`  // what that means in most cases
	Count  uint64     `json:"count"`
	From   netip.Addr `json:"from,omitzero"` // of the last one
	Time   time.Time  `json:"time"`
}
