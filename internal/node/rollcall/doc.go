// Package rollcall finds out whether a peer that this node misses is still running somewhere. It supplies the facts for the rules of
// cluster domains, which stand in package quorum. It performs no I/O.
//
// A node that misses a known peer issues a want for it. While a node holds any want, it calls the members in turn, three a second, over
// UDP or else TCP. A call and its reply each carry a roll: the wants that the sender holds, its own statement, and the latest statements
// of the wanted nodes. A statement says that its author was running at some time, and which domains it had deactivated. Wants expire
// unless their issuer repeats them, so a healthy cluster is silent.
//
// # Safety
//
// The claim is that, once the links and the running nodes have stopped changing, no node A with quorum shows as DOWN a node B with quorum.
//
//  1. A and B count a common voter V. With equal active maps, two majorities intersect. Otherwise let A be untold of a deactivation. The
//     untold voters are no majority, so A counts a told one. By 2 and 3 it has that voter's statement, and package quorum then requires a
//     majority of the remaining domains too. So every node with quorum has such a majority, and those intersect.
//
//  2. A node counts a voter only while its own probes succeed, since gossip cannot clear a suspicion of its own. It probes every member
//     within n - 1 periods. A successful probe is a request and its response, over UDP or TCP, directly or through one relay. So at most
//     four such links connect A and B:
//
//     A ──▶ relay ──▶ V ◀── relay ◀── B
//
//  3. A call works wherever a probe does: it uses both protocols, is bound to no process, and gets a reply from a node that does not
//     list the caller. It carries a roll in both directions. Calls go to all members, not to a sample, so a roll crosses each of the four
//     links within one sweep of its caller. The time for all four is the span. A relay sweeps once its caller does. B sweeps too: either it
//     misses a peer, or it pings A directly, and gets the want with the ack.
//
//  4. If A has a direct link to B, B is alive at A, or the late ack of a failed probe counts as a statement. Otherwise A misses B from
//     its first probe on, whether that fails or needs a relay. The want reaches B within a span, and from then on B's statements reach A,
//     each at most a span old. A statement keeps B from DOWN for at least that long, so there is no gap.
//
// With eleven nodes and a period of 5 s, step 2 takes 50 s and a suspicion timeout of 26 s. Step 4 begins after those 50 s, and takes
// about 10 s for the want to last long enough, and at most 27 s in each direction. Both end within two minutes.
//
// The argument needs no clock synchronization, and no agreement on the membership. It does not make quorum a lock: until a statement
// arrives, A may show B as DOWN. That window is what keeps real failures fast. A statement counts only if its author was missed when it
// made it, and only for that absence, so a pause or a restart does not delay the report of a later failure.
//
// On a link that is barely good enough for a probe, a member fails and returns again and again. Calls therefore go on after its failure,
// and a statement stays in force if its author has returned from a failure within a statement's lifetime.
//
// # The alternative
//
// A node could instead ask its voters whether they list B, before it shows B as DOWN. That needs no wants. But a voter's list is stale for
// a suspicion timeout after every real failure, and the question does not reach a voter that is behind a relay.
package rollcall
