// Package storm is a model of congestion, in virtual time. A burst of packet loss hits complete nodes on a network that has a capacity. If
// the nodes answer the loss with more packets than that, the congestion outlasts its cause.
//
// The tests here play it with packages nekton and gossip. bench/congestion plays it with memberlist and the drop-in too, and prints the
// table of docs/reference/benchmarks.md.
package storm
