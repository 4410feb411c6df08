// Package lab is the simulator with a page: the nodes of a cluster, what they send, and who believes what of whom.
//
// Everything on the page is a story, in the lines of package sim. A button adds a line to it, a lesson or a riddle is one
// that somebody else has written, and a link carries one. Going back in time is playing the lines before that again, for the
// same lines always give the same run. So there is one question to the simulator, and it has no state that anybody must know:
//
//	Request: these lines, until this moment    ──▶    Answer: what has happened
//
// A [Simulator] answers it. The command nekton lab gives it the questions of a browser by HTTP, and folder wasm has the
// same as WebAssembly, for web servers that have files only.
//
//	player.go     plays lines, bit by bit
//	moment.go     what is told of a run
//	simulator.go  the question, and its answer
//	source.go     which lines of the code do what the page shows
//	page/         the page; its drawing of a cluster is in internal/drawing
package lab
