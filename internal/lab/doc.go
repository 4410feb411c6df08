// Package lab is a web interface to the simulator. It shows the nodes of a cluster, their messages, and each node's view of the others.
//
// The page always shows a scenario, written in the commands of package sim. A button appends a command, lessons and exercises are
// predefined scenarios, and a shared link encodes one. The simulator is deterministic, so any earlier state can be restored by replaying
// the commands. The page therefore needs only one stateless request:
//
//	Request: commands and an end time    ──▶    Answer: the events up to that time
//
// A session with commands to play, stop and undo would make the page and the simulator share state.
//
// A [Simulator] handles these requests. The command nekton lab serves it over HTTP, and the directory wasm builds it as WebAssembly for
// static hosting. In identifiers, a story is a scenario, a line is a command, a moment is a recorded event, and a riddle is an exercise.
//
//	player.go     runs a scenario incrementally
//	moment.go     records the events of a run
//	timers.go     records the suspicion timers
//	simulator.go  requests and responses
//	source.go     links from protocol steps to the source code
//	variants/     the scenarios of those lessons that need another one under the papers' rules
//	page/         the web page; the cluster visualization is in internal/lab/drawing
package lab
