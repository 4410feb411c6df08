// Package batch spreads the metadata changes of a busy cluster with one copy per member, where gossip takes three or four. It performs no
// I/O: inputs take the time, and [Batcher.Ready] returns what to send and to merge.
//
//	owner ── change ──▶ collector ── batch ──▶ relays ── batch ──▶ all members, the owner among them
//
//	state.go     the two state machines below
//	collect.go   while changes are frequent, one member sends six numbered batches per GossipInterval
//	submit.go    while those arrive, a member sends its changes there, and gossips any that does not come back
//	echo.go      it gossips all of them while they come back much later than with gossip
//	series.go    a member forwards and unpacks each batch, and retains it for others
//	announce.go  gossip names the series, so that members outside the tree learn of it
//	repair.go    a member requests the batches that the tree does not bring
//	serve.go     it answers such requests, also for batches that are still to come
//	owners.go    a batch names a process by four bytes
//	pack.go      the format of a batch's changes
//	piece.go     the format of the packets
//
// # States
//
// A member's mode says how it sends its own changes. In every mode, it receives and relays batches, and gossips a change that fits none.
//
//	┌───────────┐ ─── batches arrive from a usable collector ──▶ ┌────────────┐
//	│ gossiping │                                                │ submitting │
//	└───────────┘ ◀───────────── they no longer do ───────────── └────────────┘
//	      ▲                        ┌───────────┐                        │
//	      └── a trial is timely ── │ bypassing │ ◀── echoes are late ───┘
//	                               └───────────┘
//
// A member's role says whether it is the collector. Only the first two alive members of the ring leave standby.
//
//	┌─────────┐ ─── changes are frequent, and no series runs ──▶ ┌────────────┐
//	│ standby │                                                  │ collecting │
//	└─────────┘ ◀───────── it yields to another series ───────── └────────────┘
//	      ▲                        ┌─────────┐                          │ changes are rare, too many, or mostly gossiped,
//	      └───── 25 intervals ──── │ resting │ ◀────────────────────────┘ or the member is no longer eligible
//	                               └─────────┘
//
// # Design
//
// Only the collector decides whether there are batches, and members need not agree on who that is. They use the one whose batches arrive,
// so a failed or unreachable collector ends them without being detected first. Merging is the same as for gossip: a change may take both
// ways, in any order, and anti-entropy repairs what both have lost.
//
// A member outside the tree could also make the collector close its series. But then one broken link would triple everyone's traffic.
//
// A second instance of package broadcast could carry the batches too. But it delivers in order, so each loss would delay the later batches,
// and it retains everything for 30 s.
package batch
