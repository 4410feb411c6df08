// Package sim is a deterministic cluster simulator. It runs nekton's protocol code on a virtual clock and a virtual network (package
// network). Hours of cluster time take seconds, and the same seed always gives the same run.
//
// # Scenarios
//
// A scenario is a list of commands, one per line:
//
//	start a,b,c,d
//	kill d
//	expect a,b,c hold d dead within 10s
//	partition a from others for 1m
//	expect agreed within 2m
//
// Each command is an [Action], and [Language] lists them all. Scenario files, random runs, their minimized versions and the command
// nekton sim all use this syntax. A test passes commands to a [Cluster]:
//
//	c := sim.New(sim.LAN())
//	c.Do("start n0..n9")
//	c.Do("kill n%d", 3)
//	err := c.Do("expect agreed within 30s")
//
// # Invariants
//
// [Laws] lists the protocol's invariants, which must hold under any fault. They are checked throughout every run, and the first one that
// is violated ends the run with a [Violation]. [Random] generates a scenario from a seed, [Search] looks for a seed that fails, and
// [Script.Shrink] minimizes the failing scenario.
//
// # The model
//
// A [Node] does no I/O: it takes inputs and the current time, and returns what to send. The simulator treats it as a black box, and
// queries its members, metadata and quorum status as an application would. CPUs are infinitely fast, except for reading packets.
// To test an application together with nekton, use package nektontest.
//
// The files, by subject:
//
//	language.go, action.go    commands and their parser
//	settings.go               what the command set changes
//	cluster.go, process.go    nodes and their processes
//	node.go, adapter.go       the interface of a node, and the production code behind it
//	socket.go, connection.go  the receive queue, and TCP connections
//	settled.go                clusters that start settled
//	pause.go                  paused and stalled processes
//	disturbance.go            faults of firewalls and proxies
//	attack.go                 forged and replayed packets
//	voters.go                 voter lists and their changes
//	expect.go                 expectations, and the invariants that hold once all faults have ended
//	invariants.go             the list of invariants
//	checker.go, majority.go   the checks that run all the time
//	random.go, shrink.go      random scenarios and their minimization
//	script.go, report.go      scenario files, traces and statistics
//	observe.go                traffic and node state, for visualizations
package sim
