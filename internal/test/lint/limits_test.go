package lint

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

const limitsPage = "docs/reference/limits.md"

// statedLimits quotes, by file, each place that gives a limit as a number. Braces stand for the number, and hold its expression in the
// code's constants, whose packages are those of constantDirs. The word after the braces is the unit.
var statedLimits = map[string][]string{
	limitsPage: {
		// Membership
		"| Live members | {node.MaxMembers} |",
		"that a node remembers | {node.MaxMembers}, for {nekton.rememberGone} hours |",
		"that a node remembers | {node.MaxMembers}, for {node.tombstoneTTL} hours |",
		"learns from its peers | {node.maxDepartures} |",
		"voter name | {member.MaxName} bytes |",
		"| Zone | {member.MaxZone} bytes |",
		"| Voters | {voters.maxVoters} |",
		"of the leave and for responses | {nekton.leaveTimeout} s |",
		"to deliver broadcasts and metadata | {nekton.closeTimeout} s |",
		"`Config.Check` | {nekton.maxProblem} bytes |",
		"The longest wait is {probe.longestWaitFactor} times",

		// Metadata
		"| Key | {store.DefaultMaxKey} bytes |",
		"any other type | {nekton.MaxValue} MiB |",
		"counting {store.entryOverhead} bytes extra per key | {nekton.maxRecord} MiB | |",
		"members together, on each node | {store.DefaultMaxBytes} MiB |",
		"not voters, it does so from {store.DefaultMaxBytes / store.strangerShare} MiB",
		"| kept for {values.retention} minute |",
		"up to {inspect.maxExcerpt} KiB of a failed member's metadata for {inspect.ExcerptLifetime} hour",
		"a decoded value | {codec.MaxDecoded} MiB |",
		"maps in a value | {codec.maxDepth} levels |",
		"up to {values.maxOwnDelta} KiB of pending changes",
		"for values of up to {diff.MaxValue} MiB",
		"`[]byte` of at least {diff.minLongField} bytes",
		"a value with more than {diff.maxFields} fields",
		"Differences take up to {store.maxChainBytes} MiB",

		// Messages
		"| Topic | {nekton.maxTopic} bytes |",
		"a broadcast | {nekton.MaxBroadcast} KiB |",
		"queued at the sender | {broadcast.maxQueued} |",
		"together | {broadcast.maxRate} MiB/s; each message counts {broadcast.entryOverhead} bytes",
		"each message to up to {multicast.FanOut} members",
		"per node | {broadcast.retentionTime} s and {broadcast.maxLogged} MiB |",
		"of its response | {nekton.MaxMessage} MiB |",
		"of its response | {requests.MaxBody} MiB |",
		"Duration of `Ask` | {transport.DefaultStreamTimeout} s |",
		"handler | {requests.maxBacklog} MiB; each counts {requests.overhead} bytes",
		"all handlers | {requests.maxBacklogs} MiB, and {requests.maxWaiting} per topic",
		"topic's handler | {requests.maxWaiting} |",
		"waits behind {requests.maxWaiting} broadcasts",
		"| {requests.MaxWaitingBytes} MiB or {requests.MaxWaitingBytes / requests.requestCost} requests",
		"and {requests.internalWaitingBytes} MiB for leases",
		"at most {requests.applicationLane} requests in flight to one member and topic, and {requests.applicationLimit} in all",
		"Leases have {requests.internalLimit} requests",
		"`AskAll` asks {nekton.askedAtOnce} members",

		// Leases
		"| Shortest TTL | {lease.minTTL} s |",
		"voter change | {lease.MaxTerm} s |",
		"| Lease name | {lease.maxName} bytes |",
		"one voter | {lease.maxGrants}, and as many again",
		"one voter | {lease.shardGrants}, and as many again",
		"limit of {lease.maxGrants} grants",
		"for summaries | {lease.maxEntries} |",
		"| {voters.stepPatience} s in each step, and {voters.catchUpTime} s at the end |",

		// Shard groups
		"| Keys in a list | {shard.MaxKeys} |",
		"| Group name | {shard.maxGroupName} bytes |",
		"| Zone | {member.MaxName} bytes |",
		"| Weight of a member | {shard.MaxWeight} |",
		"`Vote` serves | {shard.MaxGroups} |",
		"| {shard.maxLoggedError} bytes in its log line, {shard.maxShown} in reports |",
		"stops its keys {shard.usable} s after",
		"For {shard.ttl} s after a crash",
		"up to {time.Second / shard.gatherTime} times a second",

		// Package gossip
		"| `Name` | {member.MaxName} bytes |",
		"which fill memberlist's {gobwire.MaxMeta} bytes of node metadata |",
		"| Shortest interval | {gossip.minInterval} ms |",
		"| Longest interval | {node.MaxInterval} days | It counts as {node.MaxInterval} days",
		"| Key of a value | {store.DefaultMaxKey} bytes |",
		"encoding, counting {store.entryOverhead} bytes extra per key | {gossip.maxRecord} MiB |",
		"nodes together, on each node | {store.DefaultMaxBytes} MiB |",
		"not known nodes, it does so from {store.DefaultMaxBytes / store.strangerShare} MiB",
		"lone node tries | {repair.attemptsAlone} per second",
		"its seed lists | {gossip.listedTimeout} s |",
		"is remembered | {node.tombstoneTTL} hours |",

		// Network
		"a node sends | {node.maxPacket} bytes |",
		"one TCP connection | {transport.DefaultMaxStream} MiB |",
		"| {transport.maxIncoming} inbound, {transport.maxOutgoing} outbound |",
		"while slots are scarce | {transport.nonMemberSlots} |",
		"without UDP | {carrier.maxInbound} |",
		"crash detection takes up to {2 * swim.MaxIdleStreams}",
		"keeps up to {rpc.maxKeptInbound} inbound connections",
		"for {rpc.maxIdleTime} s up to {rpc.maxIdle} idle outbound ones, {rpc.maxIdlePerMember} of them",
		"keeps no new ones for {transport.exhaustionPause} s",
		"| UDP buffers | {transport.socketBuffer} MiB",

		// Queries and files
		"| {inspect.maxQueries} for each of {inspect.clientClasses} [classes",
		"no slot within {inspect.maxSlotWait} second",
		"| {inspect.maxAnswerBytes} MiB of JSON; {inspect.maxAnswerList} entries in a list; an estimated {inspect.maxAnswerWeight} MiB",
		"| {report.WaitExamples} for each cause",
		"errors are truncated to {shard.maxShown} bytes",
		"history | {inspect.maxChanges} |",
		"Key files may have {textfile.MaxSize} MiB",
		"scenario files of up to {textfile.MaxSize} MiB",
		"voters files of up to {cmd.maxVotersFile} MiB",

		// Memory
		"| {transport.unauthBytesPerConn} KiB each, plus {transport.unauthBytesTotal} MiB together, or {transport.memberBytesTotal} MiB",
		"its member is listed | {values.maxEarlyBytes} MiB |",
		"a predecessor | {broadcast.maxHeldBytes} MiB |",
		"| {voters.maxLists}, each of up to {voters.maxVoters} names |",
		"| {seal.maxLate} nonces of packets, and {seal.maxLateStreams} of connections |",
		"on each of {carrier.maxInbound} connections |",
		"up to {transport.DefaultMaxStream} MiB in each of {inspect.maxQueries * inspect.clientClasses} slots |",
		"| {memberlist.maxWaiting} MiB from packets, and {memberlist.maxWaiting} MiB from connections |",
		"| {transport.maxText} MiB of JSON from each of {transport.maxPeers} peers",
	},

	"docs/messaging.md": {
		"eventually | {nekton.MaxValue} MiB |",
		"or an error | {nekton.MaxMessage} MiB |",
		"repaired for {broadcast.retentionTime} s | {nekton.MaxBroadcast} KiB |",
		"a message of up to {nekton.MaxBroadcast} KiB",
	},
	"docs/migrating.md":            {"{nekton.MaxValue} MiB per value"},
	"docs/protocol.md":             {"probes up to {swim.maxVoterProbes} voters"},
	"docs/reference/guarantees.md": {"less than {requests.maxBacklog} MiB behind"},
	"docs/reference/security.md": {
		"Beyond {seal.maxSenders} senders",
		"keep only {transport.nonMemberSlots} together",
	},

	"ask.go": {
		"until {nekton.restartTime} seconds after the failure",
		"Up to {requests.applicationLane} requests for one topic",
		"fewer than {requests.applicationLimit - requests.applicationShared} pairs",
	},
	"close.go":   {"for at most {nekton.closeTimeout} seconds in all"},
	"config.go":  {"at most {member.MaxName} bytes of valid UTF-8", "at most {member.MaxZone} bytes of printable UTF-8"},
	"handler.go": {"at a time, up to {nekton.maxConcurrency}"},
	"member.go":  {"or would take more than {codec.MaxDecoded} MiB", "value would take more than {codec.MaxDecoded} MiB"},
	"messaging.go": {
		"up to {requests.maxBacklog} MiB of broadcasts",
		"Up to {requests.maxWaiting} requests are queued",
		"up to {requests.MaxWaitingBytes / requests.requestCost} or {requests.MaxWaitingBytes} MiB for all topics",
		"negative or above {nekton.maxConcurrency}",
		"retain broadcasts for {broadcast.retentionTime} s, or {broadcast.maxLogged} MiB",
		"share {broadcast.maxRate} MiB per second",
		"up to {broadcast.maxQueued} messages are queued",
		"the topic to {nekton.maxTopic}",
	},
	"node.go":   {"in the last {nekton.rememberGone} hours", "up to {node.maxDepartures} departures"},
	"voters.go": {"longer than {member.MaxName} bytes"},

	"gossip/config.go":   {"at most {member.MaxName} bytes"},
	"lease/lease.go":     {"at most {lease.maxName} bytes", "The TTL is from {lease.minTTL} second"},
	"shard/group.go":     {"at most {shard.maxGroupName} bytes", "The default is {shard.defaultCancelRequestsAfter} s"},
	"shard/route.go":     {"If no member has it after {shard.unknownAfter} s"},
	"shard/placement.go": {"at most {member.MaxName} bytes"},
	"report/answer.go": {
		"at most {inspect.maxAnswerBytes} MiB of JSON",
		"at most about {inspect.valueBudget} MiB",
		"truncated to {inspect.MaxShown} KiB",
		"exceeds {inspect.maxDecodedValue} KiB",
		"lease name, {nekton.maxReportedLeases} at most",
	},
	"transport/channel.go":        {"more than {transport.maxText} MiB"},
	"transport/channel_listen.go": {"messages of up to {transport.maxText} MiB", "up to {transport.maxPeers} connections"},

	// The simulation fills one lane.
	"internal/test/chaos/requests_test.go": {"laneCapacity = {requests.applicationLane}"},
}

func TestStatedLimitsAreThoseOfTheCode(t *testing.T) {
	code := newConstants(t)
	lineBreak := regexp.MustCompile(`\n\s*(// )?`)
	unquoted := regexp.MustCompile(`(?m)^\|[^|\n]*\|[^|\n]*\d.*`).FindAllString(readFile(t, limitsPage), -1)
	for name, quotes := range statedLimits {
		text := lineBreak.ReplaceAllString(readFile(t, name), " ")
		for _, quote := range quotes {
			pattern, want := code.expand(quote)
			if !pattern.MatchString(text) {
				t.Errorf("%s does not say %q. Correct the number there, or this quote in statedLimits: %q", name, want, quote)
			}
			if name == limitsPage {
				unquoted = slices.DeleteFunc(unquoted, pattern.MatchString)
			}
		}
	}

	for _, row := range unquoted {
		if !strings.HasPrefix(row, "| Neighbor table") { // That limit is Linux's.
			t.Errorf("no quote in statedLimits matches this row of %s: %s", limitsPage, row)
		}
	}
}

var (
	placeholder = regexp.MustCompile(`\{(.+?)\}( \w+)?`)
	units       = map[string]float64{
		" KiB": 1 << 10, " MiB": 1 << 20, " ms": float64(time.Millisecond), " s": float64(time.Second), " second": float64(time.Second),
		" seconds": float64(time.Second), " minute": float64(time.Minute), " hour": float64(time.Hour), " hours": float64(time.Hour),
		" days": float64(24 * time.Hour),
	}
	numerals = map[string]string{"1": "|a|an|one", "2": "|two", "3": "|three", "4": "|four", "7": "|seven", "10": "|ten"}
)

// expand fills in the numbers of a quote. The pattern also matches small ones that are spelled out.
func (c *constants) expand(quote string) (pattern *regexp.Regexp, text string) {
	var expression string
	literals := placeholder.Split(quote, -1)
	for i, match := range placeholder.FindAllStringSubmatch(quote, -1) {
		value, unit := float64(c.evaluate(match[1])), match[2]
		if size, ok := units[unit]; ok {
			value /= size
		}
		number := formatNumber(value)
		text += literals[i] + number + unit
		expression += fmt.Sprintf(`%s\b(%s%s)\b%s`, regexp.QuoteMeta(literals[i]), regexp.QuoteMeta(number), numerals[number], unit)
	}
	last := literals[len(literals)-1]
	return regexp.MustCompile(expression + regexp.QuoteMeta(last)), text + last
}

// formatNumber writes a number as the manual does, with a comma before the last three digits.
func formatNumber(value float64) string {
	if value >= 1000 {
		return fmt.Sprintf("%d,%03d", int(value)/1000, int(value)%1000)
	}
	return strconv.FormatFloat(value, 'f', -1, 64)
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
