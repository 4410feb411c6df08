// Package chaos tests the whole library in the manner of Jepsen: real nodes, driven through the public API on the network of package
// nektontest, in virtual time. It has only tests.
//
// A seed draws a cluster, a workload and faults, and switches a random subset of both off, so that idle nodes and rare orders occur.
// Safety is checked throughout, and liveness after the faults have ended. Each invariant is checked only while the assumptions that
// docs/guarantees.md states for it hold.
//
//	go test ./internal/chaos                      a few seeds
//	go test ./internal/chaos -for 3m -from 5000   as many as fit into three minutes
//	go test ./internal/chaos -seed 17 -count 50   one seed, many times; with -v, its history
//
// A seed fixes the workload and the faults, but not the order of goroutines or the random choices of the nodes. A violation may
// therefore need several runs of its seed to recur, so each one prints its history.
//
// Read plan_test.go for what can happen, process_test.go for the application, and invariants_test.go for what must hold.
package chaos
