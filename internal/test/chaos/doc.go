// Package chaos tests the whole library in the manner of Jepsen: real nodes, driven through the public API on the network of package
// nektontest, in virtual time. It has only tests.
//
// A seed draws a cluster, a workload and faults, and switches a random subset of both off, so that idle nodes and rare orders occur.
// Each invariant is checked while the assumptions that docs/reference/guarantees.md states for it hold, for each pair of members and for
// UDP and TCP apart. It counts as checked only if its case has occurred.
//
//	go test ./internal/test/chaos                      a few seeds
//	go test ./internal/test/chaos -for 3m -from 5000   as many as fit into three minutes
//	go test ./internal/test/chaos -seed 17 -count 50   one seed, many times; with -v, its history
//	go test ./internal/test/chaos -seed 17 -shrink 5   the features that its violation needs
//	go test ./internal/test/chaos -run Causes -cause-seeds 20
//	                                                    more seeds for each single fault
//
// A seed fixes the workload and the faults, but not the order of goroutines or the random choices of the nodes. A violation may
// therefore need several runs of its seed to recur, so each one prints its history.
//
// In a history, + begins a fault and - ends it, and n2#7 is process 7, which runs on machine n2. It ends with the commands that replay and
// shrink the seed. Then compare the history with the assumption in the guarantees. If that held, the library is wrong: write a short test
// with the same faults of nektontest. Narrow an invariant only to an assumption that the page states. A new feature has random numbers of
// its own, so adding one leaves the plans of all seeds otherwise unchanged.
//
// Safety is checked throughout. Liveness is checked a minute after the faults have ended, and during them for the members that the faults
// leave connected: the simulation knows for each pair of members whether UDP and TCP work. An invariant counts as checked only if its case
// occurred, such as a broadcast that had to be repaired. A run of 400 seeds or more fails if one never did, and -v prints the counts.
//
// The flag -with puts features into every seed, and -without switches some off. Clock skew is left to the tests of lease and sim.
//
//	features_test.go, plan*_test.go      what can happen
//	world_test.go, network_test.go       the operator and the network, which carry it out
//	process_test.go                      the application
//	truth_test.go                        what has really happened, from which the assumptions follow
//	invariants_test.go                   what must hold, with the checks of membership and metadata
//	deployments*_test.go                 a second simulation: a sharded service through its deployments and crashes
//	together_test.go                     agents, full voters, nested requests and Close under load, in one seed
//	causes_test.go                       which causes the log, the doctor and the dashboard may name for each fault
//	broadcasts_test.go, requests_test.go, overload_test.go, quorum_test.go, leases_test.go, zones_test.go
//	                                     the workload and the checks of each part
package chaos
