package mutants

var zoneMutants = []mutant{
	{"zones: the tree ignores them", "apitest.TestABroadcastEntersEachZoneOnce", "internal/node/multicast/multicast.go",
		"if r.View.IsZoned() {", "if false {"},
	{"zones: rounds ignore them", "apitest.TestMetadataStaysMostlyInItsZone", "swim/zones.go", "&& c.view.IsZoned()", "&& false"},
	{"zones: fetches ignore them", "apitest.TestLargeValuesAreMostlyFetched", "swim/zones.go", "!c.view.IsZoned()", "true"},
	{"zones: an edge has one carrier", "apitest.TestAZoneDependsOnNoSingleMember", "swim/gossip/zones.go",
		"carriersPerEdge = 2", "carriersPerEdge = 1"},
	{"zones: a member without one is left out", "apitest.TestZonesAreRolledOutNodeByNode", "swim/member/zones.go",
		"z.members == v.Live() && ", ""},
	{"zones: a newcomer without one goes unnoticed", "apitest.TestANewcomerWithoutAZoneTurnsRoutingByZoneOff", "swim/member/zones.go",
		"z.members == v.Live()", "z.members >= v.Live()-1"},
	{"zones: acks have no room for them", "internal/node.TestAFullAckHasRoom", "swim/zones.go", "len(c.view.OwnZone())", "0"},
}
