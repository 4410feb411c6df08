package swim_test

import "testing"

// A node joins, but only its seed and n1 can reach it. The other members get no ack, and their first relay is unlikely to get one. They
// go on to ask more relays, until all list the node.
func TestAJoinerThatFewMembersReachIsListedByAll(t *testing.T) {
	g := newGroup(t, "nekton", 12, withRounds)
	g.do("partition x from n2..n11", "start x through n0")
	g.do("expect others hold x listed within 4s")
}
