package mutants

// Bugs in the public API, the transport, the wire formats and encryption.
var apiMutants = []mutant{
	{"a table may have any number of rows", "sim.TestTheWorkPerFrameIsBounded", "internal/wirev2/wire.go",
		"r.Bad || rows > swim.MaxRowsRead", "r.Bad"},
	{"a node is ready before its first Check", "apitest.TestANodeIsNotReadyBeforeItsFirstCheckHasPassed", "config.go",
		"if c.Check != nil {", "if false {"},
	{"stalled members take all slots", "apitest.TestStalledMembersDoNotDelayRequestsToOthers", "internal/requests/slots.go",
		"return 2*f.held[l].slots < f.shared-f.total", "return f.total < f.limit"},
	{"leases share the application's capacity", "apitest.TestApplicationTrafficLeavesInternalTopicsAlone", "internal/requests/message.go",
		"\t\treturn s.internal\n", ""},
	{"requests that wait keep their places", "apitest.TestAnOverloadedMemberAnswersErrBusy", "transport/stream.go",
		"	s.exempt.Store(true)\n", ""},
	{"a question in clear gets its answer in clear", "apitest.TestClearQuestionsGetEncryptedAnswers", "internal/seal/v2_stream.go",
		" = true, sealed || s.ring.encrypts()", " = true, sealed"},
	{"gossip: memberlist's protocol has no keys", "gossip.TestMemberlistsProtocolIsNoWayAroundTheKeys", "gossip/wires.go",
		"Keyring: &g.keys, ", ""},
	{"gossip: inactive domains vote", "gossip.TestSimulation", "quorum/count.go",
		"isActive(n.Domain) && votes(n)", "votes(n)"},
	{"gossip: a status causes no event", "gossip.TestSimulation", "gossip/follow.go",
		"\tg.notify(c.ID)\n", ""},
	{"snappy may announce any length", "internal/wirev1.TestSnappysDeclaredLengthIsValidated", "internal/wirev1/compress.go",
		" || size > maxSnappy*len(packed)", ""},
}
