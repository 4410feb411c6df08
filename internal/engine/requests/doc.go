// Package requests takes a node's incoming requests and broadcasts to their handlers, and limits its outgoing requests. Package rpc
// carries the bytes, and package nekton has the API.
//
// The life of a request at its receiver:
//
//	arrived ──▶ queued ──▶ running ──▶ answered
//	   │         │  │         │
//	   ▼         │  ▼         │
//	refused ◀────┘ abandoned ◀┘
//
// It is refused if its topic has no handler, the queue is full, or the node is closing. It is abandoned when its context ends, because
// the caller no longer waits. The goroutine that takes a request out of the queue decides whether it runs.
//
// request.go follows that life, and server.go runs the handlers. A request may wait twice: for a slot at its sender (slots.go), and in
// the inbox of its receiver (inbox.go). triage.go orders both queues.
package requests
