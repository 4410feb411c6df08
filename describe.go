package nekton

import (
	"bytes"
	"fmt"
	"iter"
	"time"

	"github.com/nekton-go/nekton/internal/codec"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/report"
)

// report builds the answer to a query: the state of the protocol, and the facts that only this package has.
func (n *Node) report(q report.Question) report.Answer {
	a := n.inspector.Report(q)
	a.Settings["Cluster"], a.Keys = n.config.Cluster, inspect.Fingerprints(n.keys.Keys())
	n.engine.Read(func(_ time.Duration, us *node.Node) { a.Joined = n.joined(us) })
	for i := range a.Members {
		m, _ := n.Member(a.Members[i].Name)
		b, _ := m.values.Get(checkKey)
		a.Members[i].Check, _ = stringPrefix(b)
		if q.Stranger && a.Members[i].Check != "" {
			a.Members[i].Check = "only members and their hosts may read why"
		}
	}
	if !q.NoValues {
		inspect.AddValues(&a, n.encodedValues)
	}
	n.addLeases(&a)
	return a
}

// encodedValues returns the values of a live member, to be decoded on demand.
func (n *Node) encodedValues(name string) iter.Seq2[string, inspect.Value] {
	m, _ := n.Member(name)
	return func(yield func(string, inspect.Value) bool) {
		for key, b := range m.values.All() {
			if !isReservedKey(key) && !yield(string(key), lazyValue(b)) {
				return
			}
		}
	}
}

// lazyValue returns an encoded value as [Member.Values] would decode it. Of a long string it has the beginning.
func lazyValue(b []byte) inspect.Value {
	if len(b) > inspect.MaxShown {
		if text, ok := stringPrefix(b); ok {
			return inspect.Value{Size: len(text), Decode: func() any { return text }}
		}
	}
	return inspect.Value{Size: len(b), Decode: func() any {
		value, err := codec.DecodeAny(b)
		if err != nil {
			return bytes.Clone(b)
		}
		return value
	}}
}

// stringPrefix decodes an encoded string. Of a long one it reads only the beginning, and appends the length.
func stringPrefix(b []byte) (text string, ok bool) {
	const most = inspect.MaxShown - 64 // leaves room for the length
	content, ok := codec.StringContent(b)
	if len(content) <= most {
		return string(content), ok
	}
	return fmt.Sprintf("%s… (%d bytes)", bytes.ToValidUTF8(content[:most], nil), len(content)), true
}
