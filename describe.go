package nekton

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"iter"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/report"
)

// describe completes a report with the facts that the engine does not have.
func (n *Node) describe(a *report.Answer, q report.Question) {
	a.Settings["Cluster"], a.Keys = n.config.Cluster, n.fingerprints()
	n.engine.Do(func(_ time.Duration, node *node.Node) { a.Joined = n.joined(node) })
	for i := range a.Members {
		m, _ := n.Member(a.Members[i].Name)
		b, _ := m.values.Get(checkKey)
		if a.Members[i].Check, _ = stringPrefix(b); q.Stranger && a.Members[i].Check != "" {
			a.Members[i].Check = "only members and their hosts may read why"
		}
	}
	if !q.NoValues {
		engine.AddValues(a, n.encodedValues)
	}
}

// encodedValues returns the values of a live member, to be decoded on demand.
func (n *Node) encodedValues(name string) iter.Seq2[string, engine.Value] {
	m, _ := n.Member(name)
	return func(yield func(string, engine.Value) bool) {
		for key, b := range m.values.All() {
			if key != checkKey && !yield(string(key), lazyValue(b)) {
				return
			}
		}
	}
}

// lazyValue returns an encoded value as [Member.Values] would decode it. Of a long string it has the beginning.
func lazyValue(b []byte) engine.Value {
	if len(b) > engine.MaxShown {
		if text, ok := stringPrefix(b); ok {
			return engine.Value{Size: len(text), Decode: func() any { return text }}
		}
	}
	return engine.Value{Size: len(b), Decode: func() any {
		value, err := decode(b, "%v")
		if err != nil {
			return bytes.Clone(b)
		}
		return value
	}}
}

// stringPrefix decodes an encoded string. Of a long one it reads only the beginning, and appends the length.
func stringPrefix(b []byte) (text string, ok bool) {
	const most = engine.MaxShown - 64 // leaves room for the length
	if len(b) == 0 || !msgpcode.IsString(b[0]) {
		return "", false
	}
	r := bytes.NewReader(b)
	size, err := msgpack.NewDecoder(r).DecodeBytesLen()
	if err != nil || size != r.Len() {
		return "", false
	}
	content := b[len(b)-size:]
	if size <= most {
		return string(content), true
	}
	return fmt.Sprintf("%s… (%d bytes)", bytes.ToValidUTF8(content[:most], nil), size), true
}

// fingerprints identifies the keys without revealing them. Keys are random, so a short hash does not help to guess one.
func (n *Node) fingerprints() (words []string) {
	for _, key := range n.keys.Keys() {
		sum := sha256.Sum256(append([]byte("nekton key "), key...))
		words = append(words, fmt.Sprintf("%x", sum[:4]))
	}
	return words
}
