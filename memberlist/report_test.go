package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev1"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/transport/network"
)

func secured(c *Config) { c.SecretKey, c.Label = []byte("0123456789abcdef"), "reef" }

// An operator queries the nodes of a lan from a host that runs none of them.
type operator struct{ inspect.Client }

// operator returns a client on host number i, with the key and label that change sets.
func (l *lan) operator(i int, change func(*Config)) *operator {
	c := DefaultLANConfig()
	change(c)
	socket, err := l.Listen(hostAddr(i))
	if err = errors.Join(err, c.complete()); err != nil {
		l.Fatal(err)
	}
	l.Cleanup(func() { _ = socket.Close() })
	layer, _ := c.layer()
	return &operator{inspect.Client{Layer: layer, Wire: wirev1.Wire{}, Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
		return socket.Dial(ctx, netip.MustParseAddrPort(to))
	}}}
}

func (o *operator) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	if address == "" {
		address = hostAddr(0)
	}
	return o.Query(ctx, address, q)
}

// securedCluster starts nodes with a key and a label, and one delegate for the messages of all.
func (l *lan) securedCluster(size int, prefix string) (nodes []*Memberlist, delegate *program) {
	delegate = newProgram("")
	for i := range size {
		nodes = append(nodes, l.start(fmt.Sprint(prefix, i), i, func(c *Config) { secured(c); c.Delegate = delegate }))
		join(l.T, nodes[i], nodes[0])
	}
	time.Sleep(10 * time.Second)
	return nodes, delegate
}

func (l *lan) diagnose(o *operator) (*report.Cluster, []report.Finding) {
	l.Helper()
	cluster, err := report.AskAll(l.Context(), o)
	if err != nil {
		l.Fatal(err)
	}
	return cluster, cluster.Findings(nil)
}

func TestADiagnosisDoesNotDisturbTheApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		prefix := strings.Repeat("n", 200) // so that answers exceed the size limit of a plain ack
		_, delegate := l.securedCluster(8, prefix)
		o := l.operator(100, secured)

		native := o.Client // what the command tries first
		native.Layer, native.Wire = seal.V2(nil), wirev2.New("")
		if _, err := native.Query(t.Context(), hostAddr(0), report.Question{}); !errors.Is(err, report.ErrOther) {
			t.Errorf("on nekton's wire protocol: %v", err)
		}
		a, err := o.Inspect(t.Context(), "", report.Question{Of: prefix + "1"})
		if err != nil || a.Name != prefix+"1" || len(a.Members) != 8 {
			t.Errorf("a forwarded query returned %+v, %v", a, err)
		}
		cluster, findings := l.diagnose(o)
		first := cluster.Nodes[0]
		if len(findings) > 0 || len(cluster.Nodes) != 8 || first.Stranger || len(first.Keys) != 1 || len(first.Refused) > 0 {
			t.Errorf("found %v among %d nodes; the first answered %+v", findings, len(cluster.Nodes), first)
		}
		if !slices.ContainsFunc(first.Members, func(m report.Member) bool { return m.Path == report.Good }) {
			t.Errorf("no path was tested: %+v", first.Members)
		}
		time.Sleep(time.Second)
		if lines := slices.Concat(l.logged("[WARN]"), l.logged("[ERR]")); len(lines) > 0 {
			t.Error(lines)
		}
		delegate.mu.Lock()
		defer delegate.mu.Unlock()
		if i := slices.IndexFunc(delegate.heard, func(call string) bool { return strings.HasPrefix(call, "message") }); i >= 0 {
			t.Errorf("NotifyMsg got %s", delegate.heard[i])
		}
	})
}

func TestADiagnosisFindsFaults(t *testing.T) {
	for kind, fault := range map[string]func(*lan, *Memberlist){
		"process exited": func(_ *lan, m *Memberlist) { _ = m.Shutdown(); time.Sleep(15 * time.Second) },
		"MTU black hole": func(l *lan, _ *Memberlist) { // compression must not shrink the padding
			toLast := func(_, to *network.Host) bool { return to.Addr.String() == hostAddr(2) }
			l.Break(network.Fault{Between: toLast, Only: network.Packets, Above: 1350, Lose: 1})
		},
		"": func(l *lan, _ *Memberlist) { l.Break(network.Fault{Only: network.Packets, Above: 1401, Lose: 1}) }, // beyond UDPBufferSize
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newLAN(t)
			nodes, _ := l.securedCluster(3, "n")
			fault(l, nodes[2])
			var kinds []string
			_, findings := l.diagnose(l.operator(100, secured))
			for _, f := range findings {
				kinds = append(kinds, f.Kind)
			}
			if strings.Join(kinds, ",") != kind {
				t.Errorf("found %+v, want %q", findings, kind)
			}
		})
	}
}

func TestAQueryNeedsTheKeyAndTheLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		l.securedCluster(1, "n")
		for i, wrong := range []func(*Config){
			func(c *Config) { c.SecretKey = nil },
			func(c *Config) { c.SecretKey = []byte("fedcba9876543210") },
			func(c *Config) { c.SecretKey = seal.ReaderKey(c.SecretKey) },
		} {
			_, err := l.operator(100+i, func(c *Config) { secured(c); wrong(c) }).Inspect(t.Context(), "", report.Question{})
			if refused := new(engine.RefusedError); !errors.As(err, &refused) {
				t.Errorf("wrong key %d: %v", i, err)
			}
		}
		_, err := l.operator(110, func(c *Config) { secured(c); c.Label = "" }).Inspect(t.Context(), "", report.Question{})
		if !errors.Is(err, report.ErrOther) {
			t.Errorf("without the label: %v", err)
		}
	})
}

func TestDoctorNamesForceLeaveForAHostThatHasReturnedUnderAnotherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLAN(t)
		nodes, _ := l.securedCluster(3, "n")
		crashLast(t, nodes)
		join(t, l.start("renamed", 2, secured), nodes[0])
		time.Sleep(time.Minute)
		_, found := l.diagnose(l.operator(9, secured))
		if len(found) != 1 || found[0].Kind != "address reused" || !strings.Contains(found[0].Do, "force-leave") {
			t.Errorf("got %+v", found)
		}
	})
}
