//go:build linux

package settings

import (
	"fmt"
	"math"
	"net"
	"reflect"
	"strings"
	"time"
)

// numbers has each number at zero, negative, tiny and huge, and each switch flipped.
func (t table) numbers() {
	each := func(fields string, values ...any) {
		for field := range strings.FieldsSeq(fields) {
			for _, v := range values {
				t.add("number", with{field: v}, row{config: with{field: v}.set})
			}
		}
	}
	each("TCPTimeout ProbeInterval ProbeTimeout GossipInterval PushPullInterval GossipToTheDeadTime DeadNodeReclaimTime QueueCheckInterval",
		0, -second, 20*ms, time.Hour, time.Duration(math.MaxInt64), time.Duration(math.MinInt64))
	each("ProbeTimeout TCPTimeout", 500*time.Nanosecond, ms) // the first has lost its unit
	each("IndirectChecks RetransmitMult SuspicionMult SuspicionMaxTimeoutMult AwarenessMaxMultiplier GossipNodes HandoffQueueDepth",
		0, -1, 1, 1000, math.MaxInt, math.MinInt)
	each("UDPBufferSize", 0, -1, 1, 100, 128, 512, 65535, 10<<20, math.MaxInt, math.MinInt)
	each("ProtocolVersion", 0, 1, 3, 4, 5, 6)
	each("DelegateProtocolVersion DelegateProtocolMin DelegateProtocolMax", 1, 255)
	each("DisableTcpPings SkipInboundLabelCheck MsgpackUseNewTimeFormat", true)
	each("EnableCompression GossipVerifyIncoming GossipVerifyOutgoing", false)
	each("Delegate Events", nil)
}

// programs has combinations like those that public programs set.
func (t table) programs() {
	for _, w := range []with{
		{},
		{"ProbeInterval": 2 * second, "ProbeTimeout": 5 * second, "SuspicionMult": 2},
		{"ProbeTimeout": 30 * second},
		{"ProbeTimeout": 3 * second, "ProbeInterval": 50 * ms},
		{"ProbeInterval": 50 * ms, "ProbeTimeout": 25 * ms, "GossipInterval": 5 * ms, "SuspicionMult": 1},
		{"ProbeInterval": 5 * second, "ProbeTimeout": 3 * second, "PushPullInterval": 500 * ms, "UDPBufferSize": 32 << 10},
		{"IndirectChecks": 127, "DisableTcpPings": true, "UDPBufferSize": 260_000},
		{"GossipNodes": 1, "IndirectChecks": 1, "RetransmitMult": 1, "SuspicionMult": 1, "SuspicionMaxTimeoutMult": 1},
		{"GossipNodes": 0, "PushPullInterval": 0},
		{"GossipNodes": 0, "GossipInterval": 5 * time.Minute, "PushPullInterval": 200 * ms},
		{"GossipInterval": 5 * second, "PushPullInterval": 5 * second},
		{"ProbeInterval": 0, "ProbeTimeout": 0},
		{"UDPBufferSize": 0, "HandoffQueueDepth": 0}, // a literal that is older than these fields
		{"ProtocolVersion": 5, "DelegateProtocolMin": 2, "DelegateProtocolMax": 5, "DelegateProtocolVersion": 5},
	} {
		t.add("program", "all "+w.String(), row{config: w.set})
		t.add("program", "one "+w.String(), row{config: w.on(3)})
	}
	for _, w := range []with{
		{},
		{"TCPTimeout": 10 * second},
		{"TCPTimeout": 10 * second, "ProbeInterval": second, "PushPullInterval": second},
	} {
		t.add("program", "bare "+w.String(), row{config: func(n *node) {
			reflect.ValueOf(n.config).Elem().SetZero()
			n.setBasics()
			with{"ProtocolVersion": 5, "QueueCheckInterval": time.Hour}.set(n) // memberlist spins without the interval
			w.set(n)
		}})
	}
	for _, d := range []time.Duration{25 * ms, 200 * ms, 500 * ms} {
		t.add("program", fmt.Sprint("slow link, ProbeTimeout ", d), row{latency: 125 * ms, config: with{"ProbeTimeout": d}.set})
	}
	t.add("program", "no state without PushPullInterval", row{config: with{"PushPullInterval": 0}.set, calls: func(all cluster) error {
		a, b := all[0], all[1]
		for i := range 60 {
			_ = b.update(fmt.Sprint(i), second)
			time.Sleep(second)
		}
		return check(a.states.Load() == 2, "%d calls of LocalState for two joins", a.states.Load())
	}})
}

const key = "0123456789abcdef"

// identities has names, labels, keys and networks.
func (t table) identities() {
	for _, s := range []string{"a b #", "a/#", "10.1.0.#:7946", `{"id":#}`, "节点#", "same", "", strings.Repeat("#", 255),
		"n#\n", "\xff#", strings.Repeat("x#", 128)} {
		t.add("name", fmt.Sprintf("%.20q", s), row{config: with{"Name": s}.set})
	}
	t.add("name", "one is empty", row{config: with{"Name": ""}.on(3)})
	for _, w := range []with{
		{"Label": "a b"}, {"Label": "\xff\n"}, {"Label": strings.Repeat("x", 255)}, {"Label": "x", "SecretKey": key},
		{"Label": "x", "SkipInboundLabelCheck": true}, {"SecretKey": ""}, {"SecretKey": key + key[:8]}, {"SecretKey": key + key},
		{"SecretKey": make([]byte, 16)}, {"SecretKey": "short"}, {"SecretKey": key, "ProtocolVersion": 1},
		{"SecretKey": key, "GossipVerifyIncoming": false}, {"SecretKey": key, "GossipVerifyOutgoing": false},
		{"SecretKey": key[1:] + "#", "GossipVerifyIncoming": false, "GossipVerifyOutgoing": false},
	} {
		t.add("key", fmt.Sprintf("%.70q", w.String()), row{config: w.set})
	}
	for _, count := range []int{0, 3, 300} {
		t.add("key", fmt.Sprint("ring of ", count), row{config: func(n *node) {
			ring := n.newKeyring()
			with{"Keyring": ring}.set(n)
			for i := range count {
				_ = ring.AddKey(fmt.Appendf(nil, "%16d", (i+n.number)%count))
			}
		}})
	}
	for _, s := range []string{"10.1.0.0/24", "10.1.0.7/24", "0.0.0.0/0", "::/0", "::ffff:10.1.0.0/120",
		"fd01::/64, 10.0.0.0/8", "", "10.1.0.1"} {
		t.add("networks", fmt.Sprintf("%q", s), row{config: func(n *node) {
			networks, _ := n.parseCIDRs(strings.Split(s, ","))
			with{"CIDRsAllowed": networks}.set(n)
		}})
	}
	for name, network := range map[string]net.IPNet{
		"long address": {IP: net.IPv4(10, 1, 0, 0), Mask: net.CIDRMask(24, 32)},
		"long mask":    {IP: net.IP{10, 1, 0, 0}, Mask: net.CIDRMask(120, 128)},
	} {
		t.add("networks", name, row{config: with{"CIDRsAllowed": []net.IPNet{network}}.set})
	}
}
