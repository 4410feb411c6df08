package nekton

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/attach"
	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/engine/carrier"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/node"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/report"
)

// Report returns this node's view of the cluster: the members, the reasons for failures, and recent events. Every node serves the
// same report on its port, which is how the commands nekton members, why and doctor work with any application.
func (n *Node) Report() report.Answer { return n.report(report.Question{}) }

// Inspect queries the node at address, "host:port" or "host", for its view of the cluster. An empty address queries this node,
// unless it is closed. The errors of package report say why a node did not answer. To diagnose that, Inspect may run up to a second
// past the deadline of ctx. Use [report.AskAll] to query all members.
//
// Inspect dials no address outside [Config.Networks]. If q.Referred is set, it dials only members in this node's list that have not
// left.
func (n *Node) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	if address == "" {
		if err := n.CloseCause(); err != nil {
			return report.Answer{}, fmt.Errorf("nekton: inspect: %w", err)
		}
		return query(cmp.Or(q.Of, n.name), q, func(q report.Question) (report.Answer, error) { return n.inspector.Answer(ctx, q) })
	}
	client := n.config.queryClient(n.inspector.Layer())
	return query(address, q, func(q report.Question) (report.Answer, error) {
		to, err := n.queryTarget(ctx, address, q.Referred)
		if err != nil {
			return report.Answer{}, err
		}
		return client.Query(ctx, to, q)
	})
}

// queryTarget returns the address to dial for a query, or why the node must not dial it.
func (n *Node) queryTarget(ctx context.Context, address string, referred bool) (string, error) {
	switch {
	case referred:
		if at, err := netip.ParseAddrPort(address); err != nil || !n.inspector.MayDial(at) {
			return "", report.ErrNotDialed
		}
	case len(n.config.Networks) > 0:
		addrs, err := n.lookUpSeed(ctx, address)
		if err != nil {
			return "", err
		}
		return addrs[0].String(), nil
	}
	return carrier.WithPort(address, carrier.DefaultPort), nil
}

// Inspect queries a running node for its view of the cluster, without joining. The address is "host:port" or "host"; if it is
// empty, the seeds in Join are tried until one answers. Apart from Join, only Keys and Network matter. The keys may be read-only:
// see [ReaderKeys]. Errors and timing are as for [Node.Inspect].
//
// If q.Referred is set, Networks applies too, and a loopback or link-local address is dialed only if Join has one.
func (c Config) Inspect(ctx context.Context, address string, q report.Question) (a report.Answer, err error) {
	var keys seal.Keyring
	if err := keys.SetList(c.Keys); err != nil {
		return a, fmt.Errorf("nekton: inspect: %w", err)
	}
	ask := func(ctx context.Context, address string) (report.Answer, error) {
		client := c.queryClient(seal.ForOneQuery(&keys))
		return query(address, q, func(q report.Question) (report.Answer, error) {
			return client.Query(ctx, carrier.WithPort(address, carrier.DefaultPort), q)
		})
	}
	if address != "" && q.Referred && !inspect.FollowsReferral(address, c.Networks, c.Join) {
		return a, fmt.Errorf("nekton: inspect %s: %w", logs.Word(address), report.ErrNotDialed)
	}
	if address != "" {
		return ask(ctx, address)
	}
	addresses := slices.DeleteFunc(slices.Clone(c.Join), func(address string) bool { return address == "" })
	if len(addresses) == 0 {
		return a, errors.New("nekton: inspect: Config.Join is empty")
	}
	return inspect.FirstAnswer(ctx, addresses, ask)
}

// ReaderKeys derives a read-only key from each cluster key. With a read-only key, [Config.Inspect] and the commands nekton members,
// why and doctor can query every node, but its holder cannot join or change anything. Use them on workstations and in monitoring
// tools.
func ReaderKeys(keys ...[]byte) (readers [][]byte) {
	for _, key := range keys {
		if len(key) > 0 {
			readers = append(readers, seal.ReaderKey(key))
		}
	}
	return readers
}

// queryClient returns a client that dials through c.Network.
func (c *Config) queryClient(layer seal.Layer) *inspect.Client {
	client := &inspect.Client{Dial: new(net.Dialer).DialContext, Layer: layer, Wire: wirev2.New(c.Cluster)}
	if c.Network != nil {
		client.Dial = c.Network.Dial
	}
	return client
}

// query calls ask, and names its target in the error. Older nodes do not limit their answers, so one that is too large is requested
// again without values.
func query(target string, q report.Question, ask func(report.Question) (report.Answer, error)) (report.Answer, error) {
	a, err := ask(q)
	if errors.Is(err, report.ErrTooLarge) && !q.NoValues {
		q.NoValues = true
		a, err = ask(q)
		a.Truncated = true
	}
	if err != nil {
		return report.Answer{}, fmt.Errorf("nekton: inspect %s: %w", logs.Word(target), wrapRefused(err))
	}
	return a, nil
}

// wrapRefused converts a peer's rejection into an error that wraps ErrRefused.
func wrapRefused(err error) error {
	var refused *engine.RefusedError
	if errors.As(err, &refused) {
		return fmt.Errorf("%w: %s", ErrRefused, refused.Reason)
	}
	return err
}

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
	a.RefusesLeases = n.server.RefusesLeases()
	for _, group := range attach.Groups(n.attached).All() {
		a.Shards = append(a.Shards, group.Describe(q))
	}
	return a
}

// overdueShards returns Stats.OverdueShards.
func (n *Node) overdueShards() map[string]time.Duration {
	waits := map[string]time.Duration{}
	for _, group := range attach.Groups(n.attached).All() {
		name, wait := group.Overdue()
		waits[name] = wait
	}
	return waits
}

// encodedValues returns the values of a live member, or the last ones of a failed member, to be decoded on demand.
func (n *Node) encodedValues(name string) iter.Seq2[string, inspect.Value] {
	m, isLive := n.Member(name)
	if !isLive {
		m = n.cluster.failed(name)
	}
	if excerpt := n.cluster.excerpt(name); excerpt != nil {
		return maps.All(excerpt)
	}
	return shownValues(&m)
}

func shownValues(m *Member) iter.Seq2[string, inspect.Value] {
	return func(yield func(string, inspect.Value) bool) {
		for key, b := range m.values.All() {
			if !isHiddenKey(key) && !yield(string(key), lazyValue(b)) {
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
