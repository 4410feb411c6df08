package mutants

// Bugs in the store and the encoding of values.
var valuesMutants = []mutant{
	{"a failed pull ends the backoff from other peers", "internal/node/values.TestAFailedPullEndsNoBackoff", "internal/node/values/pull.go",
		"return b.ends <= now", "return true"},
	{"an older value takes the place of a newer one", "store.TestANewerValueWinsWhateverWasMissed", "store/merge.go",
		"held.version >= version ||", "held.version < 0 ||"},
	{"what was missed counts as known", "store.TestANewerValueWinsWhateverWasMissed", "store/merge.go",
		"	known, follows := r.whole, d.from <= r.whole", "	known, follows := r.whole, true"},
	{"a large value is not announced", "perftest.TestALargeValueIsSoonEverywhere", "store/delta.go",
		"news || !told.Empty()", "news && !told.Empty()"},
	{"keys of a burst fill the packets of later changes", "internal/node/values.TestABurstDoesNotFill",
		"internal/node/values/gossip.go", "if !r.queue.Has(name) {", "if false {"},
	{"each packet looks at every key", "store.TestAppendNewsLooksAtFewEntries", "store/delta.go", "case misses == maxMisses:", "case false:"},
	{"the core does not learn of churn", "perftest.TestValuesStayFreshUnderLoad", "internal/node/metadata.go",
		"if out.Churn {", "if false {"},
	{"steady change triggers push-pulls", "perftest.TestChurnCausesFewPushPulls", "swim/repair/churn.go",
		"r.churn.recent = true", "r.churn.recent = false"},
	{"duplicates of a change do not count", "internal/node/values.TestDuplicatesEndTheGossipOfAChange", "internal/node/values/values.go",
		"r.queue.HeardOften(now, m.Name, view)", "false"},
	{"a value may take any memory", "internal/codec.TestAValueTakesLimitedMemory", "internal/codec/weigh.go",
		"s.value(t); s.left < 0", "s.value(t); false"},
	{"dropped members stay in the set of incomplete replicas", ".TestEverNewNamesLevelOff", "store/store.go",
		"		delete(s.records, id)\n		delete(s.lacking, id)\n", "		delete(s.records, id)\n"},
	{"departed members are not bounded", ".TestEverNewNamesLevelOff", "cluster.go",
		"m), m\n	c.forgetLocked()", "m), m\n	c.maxGone++"},
	{"a stalled event loop keeps every name", ".TestEverNewNamesLevelOff", "event.go", "		c.prune(l)\n", ""},
}
