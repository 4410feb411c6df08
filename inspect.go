package nekton

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev2"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

// Report returns this node's view of the cluster: the members, the reasons for failures, and recent events. Every node serves the
// same report on its port, which is how the commands nekton members, why and doctor work with any application.
func (n *Node) Report() report.Answer { return n.engine.Report(report.Question{}) }

// Inspect queries the node at address, "host:port" or "host", for its view of the cluster. An empty address queries this node,
// unless it is closed. The errors of package report say why a node did not answer. To diagnose that, Inspect may run up to a second
// past the deadline of ctx. Use [report.AskAll] to query all members.
//
// Inspect dials no address outside [Config.Networks]. If q.Referred is set, it dials only members in this node's list that have not
// left.
func (n *Node) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	if address == "" {
		if err := n.closed(); err != nil {
			return report.Answer{}, fmt.Errorf("nekton: inspect: %w", err)
		}
		return inspect(cmp.Or(q.Of, n.name), q, func(q report.Question) (report.Answer, error) { return n.engine.Inspect(ctx, q) })
	}
	v := &visitor{n.config.Network, n.engine.QueryLayer(), wirev2.New(n.config.Cluster)}
	return inspect(address, q, func(q report.Question) (report.Answer, error) {
		to, err := n.queryTarget(ctx, address, q.Referred)
		if err != nil {
			return report.Answer{}, err
		}
		return v.ask(ctx, to, q)
	})
}

// queryTarget returns the address to dial for a query, or why the node must not dial it.
func (n *Node) queryTarget(ctx context.Context, address string, referred bool) (string, error) {
	switch {
	case referred:
		if at, err := netip.ParseAddrPort(address); err != nil || !n.engine.MayDial(at) {
			return "", report.ErrNotDialed
		}
	case len(n.config.Networks) > 0:
		addrs, err := n.lookUpSeed(ctx, address)
		if err != nil {
			return "", err
		}
		return addrs[0].String(), nil
	}
	return withPort(address, defaultPort), nil
}

// Inspect queries a running node for its view of the cluster, without joining. The address is "host:port" or "host"; if it is
// empty, the seeds in Join are tried until one answers. Apart from Join, only Keys and Network matter. The keys may be read-only:
// see [ReaderKeys]. Errors and timing are as for [Node.Inspect].
//
// If q.Referred is set, Networks applies too, and a loopback or link-local address is dialed only if Join has one.
func (c Config) Inspect(ctx context.Context, address string, q report.Question) (a report.Answer, err error) {
	var keys seal.Keyring
	if err := setKeys(&keys, c.Keys); err != nil {
		return a, fmt.Errorf("nekton: inspect: %w", err)
	}
	ask := func(ctx context.Context, address string) (report.Answer, error) {
		v := &visitor{c.Network, seal.ForOneQuery(&keys), wirev2.New(c.Cluster)}
		return inspect(address, q, func(q report.Question) (report.Answer, error) { return v.ask(ctx, withPort(address, defaultPort), q) })
	}
	if address != "" && q.Referred && !c.followsReferral(address) {
		return a, fmt.Errorf("nekton: inspect %s: %w", logs.Word(address), report.ErrNotDialed)
	}
	if address != "" {
		return ask(ctx, address)
	}
	addresses := slices.DeleteFunc(slices.Clone(c.Join), func(address string) bool { return address == "" })
	if len(addresses) == 0 {
		return a, errors.New("nekton: inspect: Config.Join is empty")
	}
	return firstAnswer(ctx, addresses, ask)
}

// followsReferral reports whether a client without a member list may dial an address that a node has named.
func (c *Config) followsReferral(address string) bool {
	isLocal := func(ip netip.Addr) bool { return ip.IsLoopback() || ip.IsLinkLocalUnicast() }
	at, err := netip.ParseAddrPort(address)
	if err != nil || !member.Within(c.Networks, at.Addr()) {
		return false
	}
	return at.Addr().Unmap().IsGlobalUnicast() || isLocal(at.Addr()) && slices.ContainsFunc(c.Join, func(seed string) bool {
		host, _, _ := net.SplitHostPort(withPort(seed, defaultPort))
		ip, _ := netip.ParseAddr(host)
		return isLocal(ip) || host == "localhost"
	})
}

// nextAfter is how long firstAnswer waits for one address before it also tries the next, in case a host is down.
const nextAfter = 250 * time.Millisecond

// firstAnswer queries the addresses with staggered starts, and returns the first answer. If all fail, the error wraps all their
// errors.
func firstAnswer(ctx context.Context, addresses []string, ask func(context.Context, string) (report.Answer, error)) (report.Answer, error) {
	type outcome struct {
		answer report.Answer
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	outcomes, errs := make(chan outcome, len(addresses)), error(nil)
	var group sync.WaitGroup
	defer group.Wait()
	defer cancel()
	for open := 0; open > 0 || len(addresses) > 0; {
		next := (<-chan time.Time)(nil)
		if len(addresses) > 0 {
			address := addresses[0]
			addresses, open, next = addresses[1:], open+1, time.After(nextAfter)
			group.Add(1)
			go func() {
				defer group.Done()
				answer, err := ask(ctx, address)
				outcomes <- outcome{answer, err}
			}()
		}
		select {
		case o := <-outcomes:
			if open--; o.err == nil {
				return o.answer, nil
			} else if errs == nil {
				errs = o.err
			} else {
				errs = fmt.Errorf("%w; %w", errs, o.err)
			}
		case <-next:
		}
	}
	return report.Answer{}, errs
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

// A visitor queries nodes without being a member.
type visitor struct {
	network Network
	layer   seal.Layer
	wire    *wirev2.Wire
}

// inspect runs a query, and names its target in the error. Older nodes do not limit their answers, so one that is too large is requested
// again without values.
func inspect(target string, q report.Question, ask func(report.Question) (report.Answer, error)) (report.Answer, error) {
	a, err := ask(q)
	if errors.Is(err, report.ErrTooLarge) && !q.NoValues {
		q.NoValues = true
		a, err = ask(q)
		a.Truncated = true
	}
	if err != nil {
		return report.Answer{}, fmt.Errorf("nekton: inspect %s: %w", logs.Word(target), err)
	}
	return a, nil
}

// ask sends a query, and returns the answer.
func (v *visitor) ask(ctx context.Context, address string, q report.Question) (a report.Answer, err error) {
	// No member can have this name, and a node never lists an unknown peer that claims to have left.
	question := swim.Frame{Kind: swim.FramePing, State: engine.AppendQuestion(nil, q)}
	question.From.Claim = member.Claim{Name: "\x00", State: member.Left, Addr: netip.AddrPortFrom(netip.IPv4Unspecified(), 0)}
	var answer swim.Frame
	b, err := v.exchange(ctx, address, v.wire.AppendFrame(nil, &question))
	if errors.Is(err, report.ErrHangs) && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		question.State = nil
		if _, failed := v.exchange(short, address, v.wire.AppendFrame(nil, &question)); failed == nil {
			err = report.ErrShort
		}
	}
	if err != nil {
		return a, err
	}
	if err = v.wire.ParseFrame(b, &answer); err != nil && !errors.Is(err, wirev2.ErrCluster) {
		return a, err
	}
	if answer.Kind != swim.FrameRefusal {
		return engine.AnswerIn(answer.State)
	}
	if answer.Foreign && answer.Refusal == wirev2.ErrCluster.Error() { // later versions answer for any cluster name
		return a, report.ErrSilent
	}
	for _, known := range []error{report.ErrSilent, report.ErrEnded, report.ErrHangs, report.ErrNoHost, report.ErrTooLarge} {
		if answer.Refusal == known.Error() { // the node forwarded the query, and this was the result
			return a, known
		}
	}
	return a, fmt.Errorf("%w: %s", ErrRefused, logs.Sentence(answer.Refusal))
}

// exchange sends a frame, and returns the response frame.
func (v *visitor) exchange(ctx context.Context, address string, frame []byte) ([]byte, error) {
	dial := new(net.Dialer).DialContext
	if v.network != nil {
		dial = v.network.Dial
	}
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, engine.WhyNoAnswer(ctx, false, err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	framing := v.layer.Stream(new(seal.Buffers), conn, transport.Limits{}, true)
	if err = framing.Write(frame); err == nil {
		frame, err = framing.Next()
	}
	var rejected *seal.RejectedError
	switch {
	case errors.As(err, &rejected) && rejected.ByUs: // the response is not in nekton's wire protocol
		return nil, report.ErrOther
	case errors.As(err, &rejected):
		return nil, fmt.Errorf("%w: %v", ErrRefused, rejected.Reason)
	case errors.Is(err, seal.ErrTooLarge):
		return nil, report.ErrTooLarge
	case ctx.Err() != nil:
		return nil, engine.WhyNoAnswer(ctx, true, err)
	case err != nil:
		return nil, fmt.Errorf("%w (%w)", report.ErrOther, err)
	}
	return frame, nil
}
