package report

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/logs"
)

// A Source asks nodes what they know. A nekton.Node is one, and so is a nekton.Config.
type Source interface {
	// Inspect returns the answer of the node at an address, "host:port". If that is empty, it is the answer of the Source
	// itself, or of the first node that answers.
	Inspect(ctx context.Context, address string, q Question) (Answer, error)
}

// Why there is no answer. Each text says what the process that asks has seen.
var (
	ErrSilent = errors.New("it runs, and its release of nekton cannot answer yet")
	ErrEnded  = errors.New("nothing listens there, so the process has ended")
	ErrHangs  = errors.New("its host accepts a connection, and the process does not answer: it is stopped, hangs or is very busy")
	ErrWire   = errors.New("it speaks memberlist's wire, on which nobody can tell more")
	ErrOther  = errors.New("it hangs up without an answer, so it is no node on nekton's own wire")
	ErrShort  = errors.New("it answers, and its long packets get lost: something on the way drops those above some size (MTU)")
	ErrNoHost = errors.New("no connection, so the host is down, or a network or firewall on the way")

	ErrTooLarge  = errors.New("its answer exceeds the size limit")
	ErrNotDialed = errors.New("not dialed, because only another node vouches for that address")
)

// A Cluster is what all nodes say together.
type Cluster struct {
	Nodes []Reply // the one that was asked first, and then all others by name
}

// A Reply is what one node says, or why it says nothing.
type Reply struct {
	Answer
	Err   error         // then the Answer has only the name and the address
	Ahead time.Duration // how far its clock is ahead of ours
}

const (
	patience = 4 * time.Second // for each question: the node that is asked may try out its ways first, and then pass the question on
	alone    = 2 * time.Second // for a member that no other one reaches
	atOnce   = 12              // members that are asked at a time
)

// AskAll asks all members that any of them knows, also those that were called failed. They try out their ways to each other first.
// The first answer is whole, and the others are summaries. The error says why there is no first answer, or that ctx was cancelled. If
// its deadline passes, those who have not answered have errors.
//
// The node that is asked first passes the questions on. So it is enough to reach that one, as through a port that kubectl
// forwards. Members that it does not reach are asked directly.
func AskAll(ctx context.Context, from Source) (*Cluster, error) {
	first := ask(ctx, from, "", Question{Try: true, NoValues: true})
	if first.Err != nil {
		return nil, first.Err
	}
	all, known := []Reply{first}, map[string]bool{first.Name: true}
	for done := 0; done < len(all); {
		fresh := all[done:]
		done = len(all)
		var found []Member
		for _, a := range fresh {
			for _, m := range a.Members {
				if !known[m.Name] && m.State != Left {
					known[m.Name] = true
					found = append(found, m)
				}
			}
		}
		all = append(all, askEach(ctx, from, found, &first.Answer)...)
	}
	if errors.Is(ctx.Err(), context.Canceled) { // the others did not get the time to answer
		return nil, ctx.Err()
	}
	slices.SortFunc(all[1:], func(a, b Reply) int { return cmp.Compare(a.Name, b.Name) })
	return &Cluster{all}, nil
}

func askEach(ctx context.Context, from Source, members []Member, first *Answer) []Reply {
	replies := make([]Reply, len(members))
	var group sync.WaitGroup
	turns := make(chan bool, atOnce)
	for i, m := range members {
		group.Add(1)
		turns <- true
		go func() {
			defer group.Done()
			replies[i] = askMember(ctx, from, m, first)
			<-turns
		}()
	}
	group.Wait()
	return replies
}

// askMember asks a member through the first node, and then directly. A summary is relative to the first answer, so the full answer
// is fetched if the member sees a different number of live members, or the first node does not see it as live.
func askMember(ctx context.Context, from Source, m Member, first *Answer) Reply {
	if m.Foreign {
		return Reply{Answer: Answer{Name: m.Name, Addr: m.Addr}, Err: ErrWire}
	}
	q := Question{Summary: true, Try: true, NoValues: true, Of: m.Name}
	at := "" // the first node passes it on
	r := Reply{Err: map[Path]error{Refusing: ErrEnded, Hanging: ErrHangs, Nothing: ErrNoHost}[m.Path]}
	if r.Err == nil { // the first node has not tried it in vain
		r = ask(ctx, from, at, q)
	}
	if r.Err != nil && !errors.Is(r.Err, ErrSilent) {
		q.Of, q.Referred = "", true
		ctx, cancel := context.WithTimeout(ctx, alone)
		defer cancel()
		at = m.Addr.String()
		if direct := ask(ctx, from, at, q); direct.Err == nil && direct.Name == m.Name {
			r = direct
		}
	}
	seen, _ := first.Sees(m.Name)
	if r.Err == nil && r.Summary && (r.live() != first.live() || !seen.isLive()) {
		q.Summary, q.Try = false, false
		if whole := ask(ctx, from, at, q); whole.Err == nil && whole.Name == m.Name {
			r = whole
		}
	}
	if r.Err == nil && r.Name != m.Name {
		r.Err = fmt.Errorf("%s lives at %v now", logs.Word(r.Name), m.Addr)
	}
	if r.Err != nil {
		r.Answer = Answer{Name: m.Name, Addr: m.Addr}
	}
	return r
}

// live is how many members a node holds alive or suspect.
func (a *Answer) live() int {
	n := a.Alive
	for _, m := range a.Members {
		if m.State == Suspect {
			n++
		}
	}
	return n
}

func ask(ctx context.Context, from Source, address string, q Question) (r Reply) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	began := time.Now()
	r.Answer, r.Err = from.Inspect(ctx, address, q)
	r.Ahead = r.Time.Sub(began.Add(time.Since(began) / 2))
	return r
}

// Sees returns what a node says about a member. A summary has only itself, and members that are not well.
func (a *Answer) Sees(name string) (m Member, ok bool) {
	i, ok := slices.BinarySearchFunc(a.Members, name, func(m Member, name string) int { return cmp.Compare(m.Name, name) })
	if !ok {
		return m, false
	}
	return a.Members[i], true
}
