// Package oracle holds the rule set Lifeguard to hashicorp/memberlist, the implementation of that paper's authors. Each experiment runs on
// both at equal settings, in virtual time: on the simulator, and on real memberlist nodes with an in-memory network. The test fails if a
// figure differs by more than its row allows, which reveals a mechanism of nekton that acts under the papers' rules.
//
//	go -C bench test ./oracle -v                          16 members
//	NEKTON_LONG=1 go -C bench test ./oracle -v            64 members, as in docs/internals/papers.md
//	NEKTON_LONG=1 go -C bench test ./oracle -rewrite      also update the table of that page
//
// memberlist's randomness has no seed, so its figures vary from run to run.
//
//	oracle_test.go         the rows, and how far each may differ
//	experiments_test.go    the measurements, on either kind of cluster
//	simulated_test.go      a cluster in the simulator
//	memberlist_test.go     a cluster of memberlist
package oracle
