package mutants

// Bugs in the engine.
var engineMutants = []mutant{
	{"only a push-pull shows that a node has joined", ".TestWaitJoinedNeedsNoSecondConnectionIfTheListsAgree", "internal/engine/joined.go",
		"e.joining.synced = view.Get(peer).State.Live()", "_ = peer"},
	{"each request opens a connection", ".TestWaitingForLeasesOpensNoConnections", "internal/engine/ask.go",
		"if keeps && alive {", "if false && keeps && alive {"},
	{"a request to a suspect uses an idle connection", ".TestErrMaybeHandledSaysWhetherTheHandlerRan", "internal/engine/ask.go",
		"if keeps && alive {", "if _ = alive; keeps {"},
	{"a canceled request closes its connection", ".TestAnAbandonedRequestKeepsItsConnection", "internal/engine/kept.go",
		"c.abandoned.Store(true)", "c.end(nil)"},
	{"a request is repeated after its connection broke", ".TestABrokenConnectionRepeatsNoRequestAndSuspectsNoMember",
		"internal/engine/kept.go", "	if r.reusable {\n", "	if c.ctx.Err() != nil {\nreturn e.askOnKept(ctx, to, f)\n}\n	if r.reusable {\n"},
	{"a connection is never retired", ".TestRequestsMayExceedTheByteLimitOfOneConnection", "internal/engine/kept.go",
		"< s.Limits().Stream/2", "> 0"},
	{"idle connections never expire", ".TestRequestsShareAConnectionUntilItIsIdleForThirtySeconds", "internal/engine/pool.go",
		"func() { p.remove(c) }", "func() {}"},
	{"the pool has no limit", ".TestIdleConnectionsForRequestsAreBounded", "internal/engine/pool.go", "len(p.idle) >= maxIdle", "false"},
	{"a connection stays encrypted after encryption was disabled", ".TestRequestsSurviveEveryChangeOfKeys", "internal/seal/reuse.go",
		"return ok && s.sealed", "return false && ok && s.sealed"},
	{"a handler has one goroutine", ".TestAHandlerRunsConcurrentlyUpToItsLimit", "handler.go", "max(1, h.Concurrency)", "1"},
	{"only the first frame is checked for replay", "internal/seal.TestTheFirstEncryptedFrameIsAcceptedOnceEvenAfterPlaintext",
		"internal/seal/v2_stream.go", "s.before == [tagLen]byte{}", "s.number == 0"},
}
