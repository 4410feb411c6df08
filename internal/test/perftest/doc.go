// Package perftest has only tests. They measure what a user of nekton notices, and say how
// good it has to be. Each test starts a cluster, does something to it, and compares what
// the nodes say with a bound.
//
// Only harness_test.go knows how a cluster is started and asked. The other files use its
// verbs, so that the protocol, the simulator and the API can be rebuilt without touching
// them. A bound is never loosened to let a change pass.
//
// By default the tests play few seeds. NEKTON_LONG=1 plays as many as the bounds were set
// with. With -short, only the few tests that harness_test.go lists are run.
package perftest
