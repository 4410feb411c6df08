package mutants

// Bugs in the engine.
var engineMutants = []mutant{
	{"only a push-pull shows that a node has joined", ".TestWaitJoinedNeedsNoSecondConnectionIfTheListsAgree", "internal/engine/joined.go",
		"e.joining.synced = view.Get(peer).State.Live()", "_ = peer"},
}
