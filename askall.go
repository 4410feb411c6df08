package nekton

import (
	"context"
	"iter"
	"sync"
)

// An Answer is one member's response to [Node.AskAll].
type Answer struct {
	Member Member
	Body   []byte
	Err    error // as returned by [Node.Ask]
}

// askedAtOnce is the number of requests that AskAll has in flight.
const askedAtOnce = 128

// AskAll sends the same request to many members concurrently, as by [Node.Ask]. It yields one response or error per member, in
// order of arrival. Ending the loop early cancels the outstanding requests.
//
//	for a := range node.AskAll(ctx, node.Members(), "version", nil) {
//		fmt.Println(a.Member.Name, string(a.Body), a.Err)
//	}
func (n *Node) AskAll(ctx context.Context, members []Member, topic string, body []byte) iter.Seq[Answer] {
	return func(yield func(Answer) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var group sync.WaitGroup
		defer group.Wait()
		defer cancel()

		questions, answers := make(chan Member, len(members)), make(chan Answer, len(members))
		for _, m := range members {
			questions <- m
		}
		close(questions)
		for range min(askedAtOnce, len(members)) {
			group.Add(1)
			go func() {
				defer group.Done()
				for m := range questions {
					answer, err := n.Ask(ctx, m.Name, topic, body)
					answers <- Answer{m, answer, err}
				}
			}()
		}
		for range members {
			if !yield(<-answers) {
				return
			}
		}
	}
}
