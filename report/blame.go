package report

import (
	"container/heap"
	"iter"
	"maps"
	"slices"
)

// brokenPaths has, for each node, the set of peers to which its path is broken in one particular way. It is symmetric.
type brokenPaths map[string]map[string]bool

func (b brokenPaths) add(x, y string) {
	for _, pair := range [][2]string{{x, y}, {y, x}} {
		if b[pair[0]] == nil {
			b[pair[0]] = map[string]bool{}
		}
		b[pair[0]][pair[1]] = true
	}
}

// blame attributes each path to one of its ends, and empties b. It yields the node with the most broken paths and its sorted peers,
// removes those paths, and repeats: a greedy vertex cover.
func (b brokenPaths) blame() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		var queue candidates
		for name, peers := range b {
			heap.Push(&queue, candidate{name, len(peers)})
		}
		for len(queue) > 0 {
			c := heap.Pop(&queue).(candidate)
			switch left := len(b[c.name]); {
			case left == 0:
			case left < c.paths: // some were attributed to its peers in the meantime
				heap.Push(&queue, candidate{c.name, left})
			default:
				peers := slices.Sorted(maps.Keys(b[c.name]))
				for _, peer := range peers {
					delete(b[peer], c.name)
				}
				delete(b, c.name)
				if !yield(c.name, peers) {
					return
				}
			}
		}
	}
}

type candidate struct {
	name  string
	paths int
}

// candidates is a heap with the most paths on top, and then the first name.
type candidates []candidate

func (q candidates) Len() int      { return len(q) }
func (q candidates) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q candidates) Less(i, j int) bool {
	return q[i].paths > q[j].paths || q[i].paths == q[j].paths && q[i].name < q[j].name
}
func (q *candidates) Push(c any) { *q = append(*q, c.(candidate)) }
func (q *candidates) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
