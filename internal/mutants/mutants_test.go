// Package mutants plants deliberate bugs and checks that the tests notice, because a test that cannot
// fail proves nothing.
package mutants

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A mutant is one bug: old occurs in the file exactly once, and bug takes its place. by is the test that
// notices: its package and name.
type mutant struct{ does, by, file, old, bug string }

var mutants = []mutant{
	// who is a member
	{
		"who refutes does not raise its incarnation", "swim/member.TestWeRefute", "swim/member/apply.go",
		"	own.Incarnation = max(1, own.Incarnation+1)\n", "",
	},
	{"late answers make nobody wait", "internal/bounds.TestLatePacketsCostNoMorePackets", "swim/probe/timeout.go",
		"return 3 * p.usual", "return 0"},
	{"a repeated ping has the number of the first", "swim/probe.TestALostPingIsNotTakenForALateOne", "swim/probe/probe.go",
		"return q.seq + 1", "return q.seq"},
	{"all newcomers of a mass start are gossiped", "internal/bounds.TestAMassStartLeavesLittleGossipBehind", "swim/changes.go",
		"manyNews = 64", "manyNews = 6400"},
	{"all ask a suspect, also with keys", "internal/bounds.TestWithKeysFewAskASuspect", "swim/crash.go", "askers = 30", "askers = 3000"},
	{"a refusal before the suspicion is forgotten", "internal/bounds.TestRefusalsBeforeASuspicionCount", "swim/crash.go",
		"if c.probes.WasRefused(m) {", "if false {"},
	{"who did not answer is alive again when others say so", "sim.TestNobodyLivesOnTheWordOfOthers", "swim/member/apply.go",
		" && m.Suspicion.Silent == 0 // [4]", ""},
	{"a suspect cannot refute", "swim/member.TestPrecedence", "swim/member/apply.go", "	case live && order < 0:",
		"	case live && order < 0, m.State == Suspect:"},
	{
		"an old claim clears a suspect", "swim/member.TestPrecedence", "swim/member/apply.go",
		"bool { return i > j ||", "bool { return i >= j ||",
	},
	{
		"who is heard of is listed before it has answered", "swim/member.TestAStrangerIsListedWhenItHasAnswered", "swim/member/apply.go",
		"	}\n	return Change{Member: Member{Claim: c, Suspicion: m.Suspicion}, Meet: true}", "	}\n	return t.setState(now, t.admit(c.Name), c)",
	},
	{"an accusation of a former life counts for the next", "swim/member.TestOnlyTheMemberRaisesItsIncarnation", "swim/member/apply.go",
		"	case m == nil || c.Stamp.Life != m.Stamp.Life:", "	case m == nil:"},
	{"an accusation at the held incarnation is ignored", "swim/member.TestPrecedence", "swim/member/apply.go",
		"	case c.Stamp.Incarnation < m.Stamp.Incarnation:", "	case c.Stamp.Incarnation <= m.Stamp.Incarnation:"},
	{"a death that is read in a table is believed", "sim.TestStoriesEndAsTheySay/libnetwork-1734", "swim/member/apply.go",
		"	case c.State == Dead && trust == Exchange:", "	case c.State == Dead && trust > Own:"},
	{"a death that is heard of is believed at once", "swim/member.TestPrecedence", "swim/member/apply.go",
		"	case c.State == Dead && trust == Gossip:", "	case c.State == Dead && trust > Own:"},
	{"nobody confirms a suspicion", "swim/member.TestConfirmationsAreExpectedFromThoseWhoCanGiveThem", "swim/member/suspicion.go",
		"	news := accuser != nil && accuser.State", "	news := accuser != nil && len(s.Accusers) == 0 && accuser.State"},
	{"an accuser does not ask again", "swim/member.TestAnAccuserAsksItsSuspectInEachPeriod", "swim/member/suspicion.go",
		"	case s.Silent > 0 && s.Silent+", "	case s.Silent < 0 && s.Silent+"},
	{"a suspect votes until it is dead", "internal/bounds.TestUnconfirmedSuspectsKeepNobodyInQuorum", "internal/node/event.go",
		"life.core.View().ShortestDeadline(name)", "member.Never"},
	{"the dead are expected to confirm", "swim/member.TestConfirmationsAreExpectedFromThoseWhoCanGiveThem", "swim/member/suspicion.go",
		"if o != t.self && o.State == Alive {", "if o != t.self {"},
	{"newcomers are expected to confirm", "internal/bounds.TestNewcomersDelayNoVerdict", "swim/member/suspicion.go",
		"count, _ = slices.BinarySearch(t.elders, m.Heard)", "count = len(t.elders)"},
	{"all who come together ask the same members for help", "internal/bounds.TestNodesThatStartTogetherAskLittle",
		"swim/probe/relay.go", "		q.helpers = 0\n", ""},
	{"newcomers take the turns of others", "internal/bounds.TestNewcomersDelayNoVerdict", "swim/probe/schedule.go",
		"targetOf(view.Before(t.since), period, interval)", "targetOf(view, period, interval)"},
	{"a refused connection alone counts as a crash", "internal/bounds.TestABriefDisturbanceFailsNobody",
		"swim/member/suspicion.go", " && (s.Crashed || s.Declared)", ""},
	{"the dead are forgotten at once", "sim.TestStoriesEndAsTheySay/memberlist-312", "swim/member/table.go",
		"now >= t.buried[0].Since+t.cfg.TombstoneTTL ||", "now > t.buried[0].Since ||"},
	{"who was cut off holds the dead alive again without asking", "sim.TestLawsHoldInRandomRuns", "swim/member/table.go",
		"		if m.State == Suspect {", "		if m.State != Left {"},
	{"verdicts of a member that was cut off stay", "internal/bounds.TestWhoWasCutOffAccusesNobody", "swim/member/table.go",
		"		if m.State == Left || m.From", "		if m.State >= Suspect || m.From"},
	{"a fingerprint does not follow the table", "sim.TestStoriesEndAsTheySay/serf-216", "swim/member/table.go",
		"		m.Sum = Hash(m.Name, m.Stamp.Generation, m.Stamp.Boot, uint64(m.Stamp.Incarnation), m.Values)", "		m.Sum = m.Place"},
	{"a former life takes the place of the present one", "swim/member.TestThePastDoesNotComeBack", "swim/member/apply.go",
		"	case live && order < 0:\n		return Change{} // a former life\n", ""},
	{"who has to outbid a former life takes the same", "swim/member.TestWeRefute", "swim/member/apply.go",
		"life.Boot + 1 + t.self.Stamp.Boot%spread", "life.Boot"},
	{"an accuser raises the incarnation", "swim/member.TestOnlyTheMemberRaisesItsIncarnation", "swim/member/apply.go",
		"		c.Stamp = m.Stamp // only", "		c.Stamp = m.Stamp\n		c.Stamp.Incarnation++ // only"},
	{"a refutation is told nobody", "swim/member.TestWeRefute", "swim/member/apply.go",
		"	return Change{Member: *t.self, Was: c.State, News: true}", "	return Change{Member: *t.self, Was: c.State}"},
	{
		"who has left comes back by what it has said before", "swim/member.TestThePastDoesNotComeBack", "swim/member/apply.go",
		"	if c.State != Left || c.Stamp.Life == (Life{}) {", "	if true {",
	},
	{
		"a goodbye counts only where its sender is known", "swim/member.TestTheGoodbyeOfAStrangerIsPassedOn", "swim/member/apply.go",
		"	if !t.usable(&c, Gossip) || len(t.buried) >= t.cfg.MaxMembers {", "	if true {",
	},
	{"a table may have any number of rows", "sim.TestALargeFrameLocksNobodyOut", "internal/wirev2/wire.go",
		"r.Bad || rows > swim.MaxRowsRead", "r.Bad"},
	{"nobody believes a goodbye", "swim/member.TestPrecedence", "swim/member/apply.go", "	case c.State <= m.State:",
		"	case c.State <= m.State, c.State == Left:"},
	{"who dies is said to have left", "sim.TestOnlyAnswersAreSignsOfLife", "swim/member/table.go",
		"			c.State, c.From, c.Refused = Dead,", "			c.State, c.From, c.Refused = Left,"},

	// is it there
	{"each probes one neighbour for ever", "swim/probe.TestEverybodyIsProbedOncePerPeriod", "swim/probe/schedule.go",
		"view.At(int(1 + period%(n-1)*prime%(n-1)))", "view.At(1)"},
	{"a relay acks without having heard the member", "sim.TestOnlyAnswersAreSignsOfLife", "swim/probe/relay.go",
		"Message{Kind: Nack, Seq: question.Seq, Refused: refused}", "Message{Kind: Ack, Seq: question.Seq}"},
	{"a ping for another name is acked", "swim/probe.TestNobodyAnswersForAnotherName", "swim/member/view.go",
		`(name == "" || name == self.Name) && `, ""},
	{"who hears nobody goes on as before", "internal/bounds.TestANodeThatIsAloneLeavesQuorum/8_nodes", "swim/changes.go",
		"	if c.lastAnswer < v.Start && !c.members.CutOff && c.view.Others() > 0 {", "	if c.lastAnswer < 0 {"},
	{"a stall counts as silence", "swim.TestAStallIsForgivenWhateverComesFirst", "swim/core.go",
		"		c.members.Forgive(now, stall)\n		c.probes.Forgive(now, stall)\n", ""},
	{"any ack answers any question", "swim/probe.TestOnlyAnswersAreSignsOfLife", "swim/probe/answer.go",
		"		if ack.Seq != q.seq && ack.Seq != q.lastSeq() {",
		"		if ack.Seq != q.seq && ack.Seq != q.lastSeq() && len(p.relays) > 0 {"},
	{"every packet is a sign of life", "internal/bounds.TestANodeThatIsAloneLeavesQuorum/8_nodes", "swim/packet.go",
		"	for i := range p.Claims {\n		claim := &p.Claims[i]", "	c.noteAnswer(now)\n	for i := range p.Claims {\n		claim := &p.Claims[i]"},
	{"a packet ends a life of ours", "sim.TestOnePacketDoesNoLastingHarm", "swim/member/apply.go",
		"	case order > 0 && trust == Gossip:", "	case order > 0 && trust > Own:"},
	{"a node takes its own answer for a sign of life", "sim.TestNobodyLivesOnTheWordOfOthers", "swim/packet.go",
		"print == 0 || name == c.cfg.Self.Name {", "print == 0 {"},
	{"a relay vouches for another life than was asked for", "sim.TestOnePacketDoesNoLastingHarm", "swim/probe/relay.go",
		"Dial{Peer{m.Name, m.Addr}, msg.Life, r.seq}", "Dial{Peer{m.Name, m.Addr}, member.Life{}, r.seq}"},
	{"a nack counts as an ack", "sim.TestStoriesEndAsTheySay/crash", "swim/probe/answer.go",
		"	case Ack:\n		p.settleAck(now, from, msg, view)\n	case Nack:", "	case Ack, Nack:\n		p.settleAck(now, from, msg, view)\n	case 0:"},
	{"a member that answers can be drawn to another address", "swim/probe.TestAMemberMovesOnlyIfItIsNoLongerWhereItWas",
		"swim/probe/elsewhere.go", "q.found = true, at; !p.answersHere(q) {", "q.found = true, at; true {"},
	{"nobody is told the other addresses of a host", ".TestHostsWithSeveralNetworksFindEachOther", "swim/member/addrs.go",
		"	return list[:min(len(list), maxTold)]", "	return list[:0]"},
	{"nobody else is asked", "swim/probe.TestAProbeAsksThenAsksOthersThenJudges", "swim/probe/relay.go",
		"view.Pick(p.rng, q.helpers-len(relays),", "view.Pick(p.rng, 0,"},
	{"the relay that has helped is forgotten", "internal/bounds.TestWhoIsReachedOnlyThroughOthersLives", "swim/probe/answer.go",
		"			p.helper = from.Name\n", ""},
	{"one other is asked about a member that has refuted, as about strangers",
		"internal/bounds.TestWhoIsReachedOnlyThroughOthersLives", "swim/probe/relay.go",
		"	stranger := view.Get(q.member.Name).Addr != q.member.Addr", "	stranger := q.why.IsStranger()"},
	{"a member does not say that it has outlived a connection", "sim.TestLawsHoldInRandomRuns", "swim/crash.go",
		"m.State.Live() && !c.hasLeft() {", "m.State.Live() && false {"},
	{"a refused probe worsens local health", ".TestACrashDoesNotRaiseTheHealthScoreOfOthers", "swim/probe/probe.go",
		"q.why.isRegular() && !q.refused {", "q.why.isRegular() {"},
	{"a foreign process is accepted at a member's address", ".TestClustersDoNotMergeThroughAReusedAddress", "swim/foreign.go",
		"return !dial.Verify || c.isOurs(dial, f)", "return true"},
	{"news that was recorded counts elsewhere", ".TestARecordedMessageIsTakenByNobodyElse", "swim/packet.go",
		"p.For != Mark(self.Name, self.Stamp.Life)", "p.For == 0 && self.Name != \"\""},
	{"a relay keeps the ack", "swim.TestAMemberIsSavedByIndirectProbes", "swim/probe/relay.go",
		"		p.out.send(r.asker, Message{Kind: Ack, Seq: r.question.Seq, OtherAddrs: r.otherAddrs})\n", "		_ = r\n"},
	{"what a member makes of others while it is cut off is told", "internal/bounds.TestWhoWasCutOffAccusesNobody", "swim/changes.go",
		"	if !change.News || c.members.CutOff && m.Name != c.cfg.Self.Name {", "	if !change.News {"},
	{"what a member says of itself while it is cut off is not told", "sim.TestWhoeverWasCutOffRefutesAtOnce", "swim/changes.go",
		"	if !change.News || c.members.CutOff && m.Name != c.cfg.Self.Name {", "	if !change.News || c.members.CutOff {"},
	{"who was cut off and hears somebody stays so", "internal/bounds.TestWhoWasCutOffAccusesNobody", "swim/changes.go",
		"	c.lastAnswer = now\n	if !c.members.CutOff {", "	c.lastAnswer = now\n	if !c.members.CutOff || now > 0 {"},
	{"whoever holds a suspect dead does not confirm", "swim/member.TestWhoHoldsASuspectDeadConfirms", "swim/member/apply.go",
		" && c.State == Dead && m.State == Suspect:", " && c.State == Dead && m.State == Left:"},
	{"a suspect does not hear that it is one", "sim.TestStoriesEndAsTheySay", "swim/packet.go",
		"	if accused.State > member.Alive && !untold {", "	if accused.State > member.Left && !untold {"},

	// who are the voters
	{"votes for other lists count", ".TestLogsOfBothSidesNameOtherVoters", "internal/node/voters.go",
		"		return n.isApart(now, id) || ", "		return n.isApart(now, id) && "},
	{"a change goes on without a majority", "internal/node.TestAnInterruptedChangeGoesOn", "internal/node/change.go",
		"	case free:", "	case free || some:"},
	{"a member that takes other voters does not tell", ".TestAChangeOfVotersReachesAllAndNobodyLosesTheMajority", "internal/node/voters.go",
		"			n.tellVoters(others)\n", "			_ = others\n"},

	// what is news, and do our tables agree
	{"news is told for ever", "swim/gossip.TestNewsIsToldLeastSentFirstAndNotForEver", "swim/gossip/queue.go", "case told >= limit:",
		"case told > 99*limit:"},
	{"each packet of a round has other messages", "swim/gossip.TestARoundTakesTheSameNewsToAll", "swim/gossip/queue.go",
		"round = max(1, min(q.nodes, n-1))", "round = 1"},
	{"nobody looks for those who were lost", "sim.TestStoriesEndAsTheySay/partition", "swim/repair/repair.go",
		"view.Live() != view.Position() {", "view.Live() != view.Live() {"},
	{"who died alone is looked for as much as the other side of a cut", "swim/repair.TestTheOtherSideOfACutIsTriedFirst",
		"swim/repair/lost.go", "i+1-first >= len(most)", "i+1-first >= 0"},
	{"tables are not compared", "sim.TestLawsHoldInRandomRuns", "swim/repair/repair.go",
		"	if r.next == member.Never {\n		r.next = now + r.pause", "	if r.next == member.Never {\n		r.next = member.Never"},
	{"a farewell waits for those who are gone", "internal/bounds.TestAllStopTogether", "swim/leave.go", " || f.open == 0)", ")"},

	// values
	{"an older value takes the place of a newer one", "store.TestANewerValueWinsWhateverWasMissed", "store/merge.go",
		"held.version >= version ||", "held.version < 0 ||"},
	{"what was missed counts as known", "store.TestANewerValueWinsWhateverWasMissed", "store/merge.go",
		"	known, follows := r.whole, d.from <= r.whole", "	known, follows := r.whole, true"},
	{"values of a former life count for the next", "sim.TestLawsHoldInRandomRuns", "internal/node/event.go",
		"(c.Restarted || !self && !c.Was.Live())", "(!self && !c.Was.Live())"},
	{"messages are handled as they come", ".TestBroadcastsAreHandledInOrder", "internal/node/order.go",
		"return h.sequence.isDue(h.number)", "return true"},
	{"departures are fetched only at the join", ".TestANodeThatHasJustStartedKnowsWhoIsGone", "internal/node/departures.go",
		"if now < d.askNext || ", "if true || "},
	{"a node is ready before its first Check", ".TestANodeIsNotReadyBeforeItsFirstCheckHasPassed", "check.go",
		"if c.Check != nil {", "if false {"},
	{"only a push-pull shows that a node has joined", ".TestWaitJoinedNeedsNoSecondConnectionIfTheListsAgree", "internal/engine/joined.go",
		"e.joining.synced = view.Get(peer).State.Live()", "_ = peer"},
	{"stalled members take all slots", ".TestStalledMembersDoNotDelayRequestsToOthers", "inflight.go",
		"return 2*f.held[l] < f.shared-f.total", "return f.total < f.limit"},
	{"leases share the application's capacity", ".TestApplicationTrafficLeavesInternalTopicsAlone", "inflight.go",
		"if strings.HasPrefix(topic, internalPrefix) {", "if strings.HasPrefix(topic, internalPrefix) && false {"},
	{"requests that wait keep their places", ".TestAnOverloadedMemberAnswersErrBusy", "transport/streams.go",
		"	s.exempt.Store(true)\n", ""},
	{"old messages are passed on", ".TestAFloodRepeatsNoBroadcast", "internal/node/messages.go",
		"return now-m.since >= sweepInterval", "return false"},
	{"a burst of messages leaves the graph", "internal/node.TestHowABurstOfMessagesIsSent", "swim/gossip/rounds.go",
		"r.leftOver = true", "r.leftOver = false"},
	{"Close drops the broadcasts that wait", ".TestCloseSendsTheLastBroadcasts", "internal/node/messages.go",
		"done && (heard == 0 || len(n.own) == 0)", "done"},
	{"members do not wait for their values", "sim.TestLawsHoldInRandomRuns", "internal/node/arrival.go",
		"if n.Values.Lacks(types.NodeId(name)) {", "if false && n.Values.Lacks(types.NodeId(name)) {"},
	{"a large value is not announced", "internal/bounds.TestALargeValueIsSoonEverywhere", "store/delta.go",
		"news || !told.Empty()", "news && !told.Empty()"},

	// quorum
	{"a peer that is lost and whose domain is silent counts", "quorum.TestTheLossOfAWholeDomainIsSuspectDownAndCostsItsVotes",
		"quorum/count.go", "	return s == types.NODE_STATUS_UP ||", "	return s == types.NODE_STATUS_UP || s == types.NODE_STATUS_SUSPECT_DOWN ||"},
	{
		"a sibling that moves while it is asked never answers", "sim.TestTheLostHaveNoVoteThoughTheirSiblingMoves", "internal/node/event.go",
		"	n.Quorum.HandleSiblingAnswer(now, n.ID(v.Member.Name), v.Alive || moved)",
		"	if !moved {\n		n.Quorum.HandleSiblingAnswer(now, n.ID(v.Member.Name), v.Alive)\n	}",
	},
	{"half is a majority", "quorum.TestEvenAndOddClustersLoseTheirQuorumWithTheMemberThatMakesHalf", "quorum/rule.go",
		"return members/2 + 1", "return (members + 1) / 2"},
	{"votes of those who do not list us count", "quorum.TestWhoDoesNotListUsDoesNotVoteForUs", "quorum/count.go", " && !n.apart", ""},
	{"who is not pinged does not ask for it", "internal/bounds.TestWhoIsReachedStaysInQuorum/64", "swim/reach.go", "pingOverdue = 4",
		"pingOverdue = 8"},
	{"a table that lacks us says nothing", "internal/bounds.TestWhomNobodyReachesLeavesQuorum/3_of_8", "swim/reach.go",
		"	if dial.First.Join || with == \"\" {", "	if true {"},
	{"quorum is not told who was lost", "internal/bounds.TestSurvivorsOfAMajorityLeaveQuorum", "internal/node/event.go",
		"	case !m.State.Live() && e.Change.Was.Live() && !n.Lives(id):", "	case m.State == member.Left && e.Change.Was.Live() && !n.Lives(id):"},

	// leases
	{"a voter grants a lease to two", "lease.TestOneHolderThroughRandomFaults", "lease/lender.go",
		"	case isTaken:", "	case isTaken && now.steady < 0:"},
	{"a voter that has just started grants", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"readyAt: now.steady + MaxTerm", "readyAt: now.steady"},
	{"there is no quiet period", "lease.TestVotersThatHaveForgottenALeaseLendNothing", "lease/lender.go",
		"	case quiet > 0 &&", "	case quiet > MaxTerm &&"},
	{"a voter change has no quiet period", "lease.TestVotersThatAreNewLendNothingAtFirst", "internal/node/voters.go",
		"v.stableSince, v.rivalSince, v.listsMissing = now, now, true", "v.rivalSince, v.listsMissing = now, true"},
	{"a voter notices a voter change only when it is asked, as in c6911a8", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"}\n\n// quietFor returns what is left of the quiet period.\n" +
			"func (l *lender) quietFor(now moment, voters nekton.VoterList) time.Duration {\n",
		"seen []string\n}\nfunc (l *lender) quietFor(now moment, voters nekton.VoterList) time.Duration {\n" +
			"if !slices.Equal(l.seen, voters.Names) { l.seen, l.readyAt = voters.Names, now.steady+MaxTerm }\nvoters.StableFor = MaxTerm\n"},
	{"the second round ignores the quiet period", "lease.TestLender", "lease/lender.go",
		"!l.current(now, key).hasToken:", "l.current(now, key).to == \"\":"},
	{"a lease needs half of the voters", "lease.TestOneHolderThroughRandomFaults", "lease/candidate.go",
		"granted > len(asked)/2", "granted >= len(asked)/2"},
	{"a holder uses the whole TTL", "lease.TestAHolderThatWakesTooLateHasLostTheLease", "lease/candidate.go",
		"return c.ttl - c.ttl/10", "return c.ttl"},
	{"a voter forgets the fencing token", "lease.TestExhaustivelyOneHolder", "lease/lender.go",
		"max(l.token, now.wall.Milliseconds())", "now.wall.Milliseconds()"},
	{"tokens run ahead of the clock", "lease.TestTokensDoNotRunAheadOfTheClock", "lease/candidate.go", "	time.Sleep(tokenPause)\n", ""},
	{"an expired lease is renewed", "lease.TestAHolderThatWakesTooLateHasLostTheLease", "lease/holder.go",
		"	case c.expired(): //", "	case c.expired() && r.voter == \"\": //"},
	{"a holder trusts the monotonic clock alone", "lease.TestAHolderGivesUpWhenOneClockSaysSo", "lease/clock.go",
		"return max(m.steady-began.steady, m.wall-began.wall)", "return m.steady - began.steady"},
	{"a voter grants to a candidate with another voter list", "lease.TestLender", "lease/lender.go",
		"	case !slices.Equal(r.Voters, voters.Names):", "	case len(r.Voters) > len(voters.Names)+1:"},
	{"a holder without quorum renews", "lease.TestAHolderThatNobodyCanReachStepsDown", "lease/holder.go",
		"	case c.node.InMajority():", "	default:"},
	{"conflicting voter lists keep their quorum", ".TestTwoVoterListsNeverBothKeepQuorum", "quorum/count.go", " && !m.rivaled", ""},
	{"no quiet period follows a conflict", "lease.TestAQuietPeriodFollowsAConflict", "internal/node/conflict.go",
		"		v.stableSince = now //", "		//"},
	{"a non-member changes the voters", "internal/node.TestOnlyAListedLiveMemberChangesVoters", "internal/node/voters.go",
		"	if !sender.State.Live() {", "	if false {"},

	// who may read, and what others can make a node keep
	{"a question in clear gets its answer in clear", ".TestClearQuestionsGetEncryptedAnswers", "internal/seal/v2_stream.go",
		" = true, sealed || s.ring.encrypts()", " = true, sealed"},
	{"snappy may announce any length", "internal/wirev1.TestSnappyCannotAnnounceMoreThanItHolds", "internal/wirev1/compress.go",
		" || size > maxSnappy*len(packed)", ""},
	{"a value may take any memory", ".TestAValueTakesLimitedMemory", "weigh.go", "s.value(t); s.left < 0", "s.value(t); false"},
}

// With NEKTON_MUTANTS=1 each bug is planted, and its test has to notice. Otherwise the test only checks that
// the old code of each bug is there.
func TestEveryBugIsNoticed(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		t.Run(m.does, func(t *testing.T) {
			path := filepath.Join(root, filepath.FromSlash(m.file))
			code, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			if n := strings.Count(string(code), m.old); n != 1 {
				t.Fatalf("its text occurs %d times in %s: write it anew", n, m.file)
			}
			if os.Getenv("NEKTON_MUTANTS") != "" {
				plant(t, root, path, strings.Replace(string(code), m.old, m.bug, 1), m.by)
			}
		})
	}
}

// plant runs a test with other code in one file. It has to fail.
func plant(t *testing.T, root, path, code, by string) {
	dir := t.TempDir()
	changed, overlay := filepath.Join(dir, "mutant.go"), filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {path: changed}})
	if err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string][]byte{changed: []byte(code), overlay: list} {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	folder, name, _ := strings.Cut(by, ".")
	test := exec.Command("go", "test", "-overlay", overlay, "-failfast", "-timeout", "5m", "-run", "^"+name, "-skip",
		"Stories/.*/trace", "./"+folder)
	test.Dir = root
	out, err := test.CombinedOutput()
	switch {
	case err == nil:
		t.Errorf("%s does not notice", by)
	case !strings.Contains(string(out), "--- FAIL: ") && !strings.Contains(string(out), "panic: "):
		t.Errorf("it does not compile:\n%s", out)
	}
}
