// Package report describes a node's view of its cluster and diagnoses problems: which members are alive, why a member was declared
// failed, and what is misconfigured or unreachable. The nekton command and the dashboard in package status are built on it.
//
// There is one kind of query, and its response is an [Answer]. The response is JSON on the wire, and later versions only add fields.
// A [nekton.Node] reports its own view and can query any other node:
//
//	answer := node.Report()
//	answer, err := node.Inspect(ctx, "10.0.0.7:7946", report.Question{})
//
// An application that is not a member queries through a [nekton.Config], which needs only Join, and Keys if the cluster is encrypted:
//
//	answer, err := nekton.Config{Join: []string{"10.0.0.7"}}.Inspect(ctx, "", report.Question{})
//
// Both implement [Source], so [AskAll] can use either to collect the answers of all nodes in a [Cluster]:
//
//	cluster, err := report.AskAll(ctx, node)
//	for _, f := range cluster.Findings(nil) { // the most severe first
//		fmt.Println(f.What, f.Do)
//	}
//
// [Cluster.Shards] shows the groups of package shard, and [AskShards] finds out why a key does not run.
//
// In the sentences that this package produces, text from peers is quoted if it contains unprintable characters, so they are safe to
// print on a terminal. The fields of an Answer hold that text unmodified.
//
// Every node that uses nekton's own wire protocol serves queries on its cluster port, including applications built on package gossip.
// [Upgrading] says what the answers of earlier releases lack.
//
// [nekton.Node]: https://pkg.go.dev/github.com/nekton-go/nekton#Node
// [nekton.Config]: https://pkg.go.dev/github.com/nekton-go/nekton#Config
// [Upgrading]: https://github.com/nekton-go/nekton/blob/main/docs/upgrading.md#differences-beside-earlier-releases
package report
