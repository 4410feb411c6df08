package quorum_test

import (
	"fmt"
	"time"

	"github.com/nekton-go/nekton/quorum"
	"github.com/nekton-go/nekton/types"
)

// One node in a cluster of three gains quorum, and then loses it.
func Example() {
	m := quorum.New("a", "")
	m.Start(quorum.StartConfig{QuorumTimeout: time.Minute})
	show := func(now time.Duration) {
		for _, c := range m.TakeChanges() {
			fmt.Printf("%3.0fs  %s: %v -> %v\n", now.Seconds(), c.ID, c.From, c.To)
		}
	}

	m.UpdateCluster(0, map[types.NodeId]types.NodeUpdate{
		"a": {QuorumMember: true}, "b": {QuorumMember: true}, "c": {QuorumMember: true},
	})
	m.HandleEvent(0, types.SELF_ALIVE)
	m.HandlePeerAlive(1*time.Second, "b")
	show(1 * time.Second)
	m.HandlePeerLeft(9*time.Second, "b")
	show(9 * time.Second)

	at, _ := m.NextDeadline()
	m.HandleTimeout(at)
	show(at)
	// Output:
	//   1s  b: NODE_STATUS_DOWN -> NODE_STATUS_UP
	//   1s  a: NODE_STATUS_NOT_IN_QUORUM -> NODE_STATUS_UP
	//   9s  b: NODE_STATUS_UP -> NODE_STATUS_DOWN
	//   9s  a: NODE_STATUS_UP -> NODE_STATUS_SUSPECT_NOT_IN_QUORUM
	//  69s  a: NODE_STATUS_SUSPECT_NOT_IN_QUORUM -> NODE_STATUS_NOT_IN_QUORUM
}

// A peer in another failure domain fails and its sibling does not respond, so the whole domain
// may be partitioned from this node.
func ExampleMachine_HandleSiblingAnswer() {
	m := quorum.New("a", "east")
	m.Start(quorum.StartConfig{
		Provider:      types.QUORUM_PROVIDER_FAILURE_DOMAINS,
		ActiveMap:     types.ClusterDomainsActiveMap{"east": "Active", "west": "Active"},
		QuorumTimeout: time.Minute,
	})
	m.UpdateCluster(0, map[types.NodeId]types.NodeUpdate{
		"a": {QuorumMember: true, ClusterDomain: "east"}, "b": {QuorumMember: true, ClusterDomain: "east"},
		"c": {QuorumMember: true, ClusterDomain: "west"}, "d": {ClusterDomain: "west"},
	})
	for _, id := range []types.NodeId{"b", "c", "d"} {
		m.HandlePeerAlive(0, id)
	}

	m.HandlePeerLeft(5*time.Second, "c")
	for _, sibling := range m.TakeSiblings() {
		fmt.Println("c failed: ping", sibling)
		m.HandleSiblingAnswer(6*time.Second, sibling, false)
	}
	c, _ := m.Node("c")
	fmt.Println(c.Status, "and the self status is", m.SelfStatus())

	m.HandleTimeout(6*time.Second + time.Minute)
	c, _ = m.Node("c")
	fmt.Println("after probation", c.Status)
	// Output:
	// c failed: ping d
	// NODE_STATUS_SUSPECT_DOWN and the self status is NODE_STATUS_UP
	// after probation NODE_STATUS_DOWN
}

// The transition function can be used without a Machine.
func ExampleNext() {
	const suspect = types.NODE_STATUS_SUSPECT_NOT_IN_QUORUM
	fmt.Println(quorum.Next(suspect, types.NODE_ALIVE, true))
	fmt.Println(quorum.Next(suspect, types.SELF_ALIVE, true))
	fmt.Println(quorum.Next(suspect, types.TIMEOUT, false))
	// Output:
	// NODE_STATUS_UP
	// NODE_STATUS_SUSPECT_NOT_IN_QUORUM
	// NODE_STATUS_NOT_IN_QUORUM
}
