// Package status shows a running cluster on a page: who believes what of whom, what is wrong and why, what has happened, and
// what each member publishes. The page asks all members, so one of them that serves it is enough:
//
//	node, err := nekton.Start(nekton.Config{Join: []string{"10.0.0.7"}})
//	if err != nil {
//		log.Fatal(err)
//	}
//	http.Handle("/cluster/", status.Handler(node))
//	log.Fatal(http.ListenAndServe(":8080", nil))
//
// The command nekton page serves the same page for a cluster whose programs do not. A [nekton.Config] takes the place of the node
// in a program that is no member.
//
// # Paths
//
// The last part of the path counts, so the handler can be anywhere:
//
//	/cluster/              the page
//	/cluster/report.json   what this node knows, as a [report.Answer]
//	/cluster/live          the health answers for Kubernetes
//	/cluster/ready
//
// live answers 200 as long as the node runs, and 503 when it is closed, for example because another process has taken its name. It does
// not depend on other members. So Kubernetes restarts nothing because the network is cut.
//
// ready answers 200 from the moment when the node has joined the cluster: it has met another member and knows all that this one
// knew, or there is nobody to meet. So a rolling update waits for each process before it ends the next one. ready also answers
// 503 until the first Config.Check has passed, and while it fails. It does not wait for the majority, because Kubernetes starts the
// second pod of a StatefulSet when the first one is ready. The headless service that Config.Join names needs
// publishNotReadyAddresses, or no pod finds another one.
//
// # Who can read it
//
// Whoever reaches the server can read what the members publish. Pages of other sites cannot. So there is no page under a host name,
// except localhost and the names that [Handler] was given: somebody else could own the name, and let it lead to this server. What
// members publish is shown as text, and the browser gets all files of the page from this handler.
//
// [nekton.Config]: https://pkg.go.dev/github.com/nekton-go/nekton#Config
package status
