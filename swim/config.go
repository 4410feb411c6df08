package swim

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/nekton-go/nekton/swim/member"
)

// Config holds the settings of a core. A duration or count of zero switches its feature off, unless
// its comment says otherwise.
type Config struct {
	Self member.Claim // who we are: name, address, life, meta, versions
	Rand *rand.Rand
	Wire Wire

	Rules Rules // which protocol to run; zero: Nekton

	ProbeInterval    time.Duration  // the protocol period; zero: members are never probed
	ProbeTimeout     time.Duration  // how long a member may take to answer; zero: half the ProbeInterval
	SuspicionMult    int            // how many periods a suspect has to refute
	ForgivenPause    time.Duration  // how long it has instead, at any size of the cluster; zero: SuspicionMult counts
	IndirectProbes   int            // k: how many others are asked to ping as well
	GossipInterval   time.Duration  // between two rounds of gossip
	GossipNodes      int            // how many members a round goes to
	RetransmitMult   int            // λ: how often news is told
	PushPullInterval time.Duration  // the longest pause between two comparisons of tables that differ; zero: 30 s
	HealInterval     time.Duration  // all members together look for the lost once per interval; zero: 6 s
	TombstoneTTL     time.Duration  // how long the dead are remembered
	MaxMembers       int            // further members are not listed; zero: 16,384
	Budget           int            // bytes of a packet
	Networks         []netip.Prefix // where members may live; none: anywhere

	// How other members behave. The zero values are for members of nekton on its own wire.
	Confirmations  int  // how many others have to confirm a suspicion until it is as short as possible; zero: 3; negative: none
	IgnoreRefusals bool // a refused connection proves nothing, since members do not tell each other of it
	BelieveDeaths  bool // they believe a death at once. So do we, if the member does not answer us, either
	GossipAll      bool // they do not notice what they have missed, so gossip has to bring everything to everybody
	WholeTables    bool // a push-pull is one whole table each way, which does not name its cluster, and some come without a reason

	// What programs on memberlist's wire may want:
	DetectCrashes bool // refused connections count as evidence, as on nekton's own wire protocol
	Payloads      bool // acks carry what the program says, and all round trips are told
	Talks         bool // the owner adds to each round of gossip, so that it is due although there is no news
	ByesWait      bool // the departure of a member is told with the next round, so that it does not overtake what the member has said
	Partners      int  // with how many members at a time tables are compared; zero: one
	Moves         bool // Ready.Rivals also has the claims that other live members are at another address
}

// Rules selects the protocol that a member runs. Its text forms are "swim", "lifeguard" and "nekton".
type Rules = member.Rules

// The values of Config.Rules.
const (
	Nekton    = member.Nekton
	PlainSWIM = member.PlainSWIM
	Lifeguard = member.Lifeguard
)

// A Wire says how many bytes each part of a packet takes.
type Wire interface {
	// Memberlist is true on memberlist's wire. New then sets what Config says of the behaviour of other members.
	Memberlist() bool
	// PacketSize is the length of a packet without claims and pieces.
	PacketSize(p *Packet) int
	// ClaimSize is what a claim adds to it.
	ClaimSize(c *member.Claim) int
}
