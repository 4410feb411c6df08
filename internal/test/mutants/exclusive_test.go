package mutants

// Bugs in QUORUM_PROVIDER_EXCLUSIVE_DOMAINS.
var exclusiveMutants = []mutant{
	{"exclusive: a running peer is DOWN", "gossip.TestSimulation/links", "quorum/exclusive.go",
		"n.runsUntil = until", "n.runsUntil = 0"},
	{"exclusive: a voter's map is ignored", "gossip.TestAnUntoldSite", "quorum/count.go",
		" && !m.withholdsVote(n)", ""},
	{"exclusive: a voter that lists this node does not count", "gossip.TestAPeerBehindAFirewall", "internal/node/rollcall.go",
		"	return n.rollCall.ListsUntil(name)\n", "	return 0\n"},
	{"exclusive: no call uses TCP", "gossip.TestASiteThatIsHeardOf", "internal/node/rollcall/sweep.go",
		"	p.out.Dials = append(p.out.Dials, dial)\n", ""},
	{"exclusive: no statement is passed on", "gossip.TestASiteThatIsHeardOf", "internal/node/rollcall/rollcall.go",
		"if isWanted || hasOtherMap {", "if isWanted && hasOtherMap {"},

	{"rollcall: a relayed probe is no warning", "internal/node/rollcall.TestAPeerThatNeedsARelayIsMissedUntilItReplies",
		"internal/node/rollcall/peer.go", "peer.isRelayed = true", "peer.isRelayed = false"},
	{"rollcall: any statement counts", "internal/node/rollcall.TestOnlyAStatementFromAfterTheMissCounts",
		"internal/node/rollcall/peer.go", "s.made-transit > peer.missedSince", "true"},
	{"rollcall: a late ack is ignored", "internal/node/rollcall.TestALateAckCountsUntilTheProcessIsKnownToHaveEnded",
		"internal/node/rollcall/rollcall.go", "		p.noteTraffic(peer)\n", ""},
	{"rollcall: a repeated call has no padding", "internal/node/rollcall.TestACallReachesAProcessThatHasRestartedUnnoticed",
		"internal/node/rollcall/sweep.go", "append(call, padding...)", "append(call, padding[:0]...)"},
	{"rollcall: an ack summons no node", "internal/node/rollcall.TestANodeThatNoCallReachesLearnsFromAnAckThatItIsWanted",
		"internal/node/rollcall/rollcall.go", "p.wants[of].until <= now ||", "true ||"},
	{"rollcall: no map is passed on", "internal/node/rollcall.TestTheMapOfAVoterArrivesThroughARelayAndExpires",
		"internal/node/rollcall/rollcall.go", "len(s.inactive) > 0 &&", "false &&"},
}
