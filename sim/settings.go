package sim

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/types"
)

// Settings apply to all nodes of a cluster. They include every field of nekton.Timing, under the same name. QuorumTimeout
// only delays the status of package gossip, and has no effect on nekton.Node.InMajority.
type Settings struct {
	types.GossipIntervals
	// Rules selects plain SWIM, Lifeguard or, if zero, nekton with all its extensions.
	Rules swim.Rules
	// Cluster is the cluster ID. Nodes with a different ID are rejected.
	Cluster string
	// Memberlist selects memberlist's wire protocol.
	Memberlist bool
	// ForgivenPause is a fixed suspicion timeout. If zero, the timeout is derived from SuspicionMult.
	ForgivenPause time.Duration
	// NoIdleStreams switches off the idle TCP connections that reveal a process crash at once.
	NoIdleStreams bool
	// Keys makes nodes trust each other's reports as they do with encryption. Traffic is not actually encrypted.
	Keys bool
	// Domains bases quorum on failure domains: see [types.QUORUM_PROVIDER_FAILURE_DOMAINS].
	// A node's domain is the part of its name before the slash.
	Domains bool
	// Values is the size in bytes of a metadata value that each node publishes at startup. If zero, there is none.
	Values int
	// ReceiveBuffer is the size in bytes of each node's UDP receive buffer, as Linux counts it: a small packet takes 832. If zero, it is
	// 425,984, which is what a node gets with the default of net.core.rmem_max.
	ReceiveBuffer int
}

// LAN returns nekton's default timing, for a local network.
func LAN() Settings {
	return Settings{Cluster: "sim", GossipIntervals: types.GossipIntervals{
		GossipInterval: 200 * time.Millisecond, PushPullInterval: 30 * time.Second,
		ProbeInterval: time.Second, ProbeTimeout: 500 * time.Millisecond,
		QuorumTimeout: time.Minute, SuspicionMult: 4,
	}}
}

// Original returns the default timing of libopenstorage/gossip: its DEFAULT_ constants.
func Original() Settings {
	return Settings{Cluster: "sim", GossipIntervals: types.GossipIntervals{
		GossipInterval: types.DEFAULT_GOSSIP_INTERVAL, PushPullInterval: types.DEFAULT_PUSH_PULL_INTERVAL,
		ProbeInterval: types.DEFAULT_PROBE_INTERVAL, ProbeTimeout: types.DEFAULT_PROBE_TIMEOUT,
		QuorumTimeout: types.DEFAULT_QUORUM_TIMEOUT, SuspicionMult: types.DEFAULT_SUSPICION_MULTIPLIER,
	}}
}

// set changes a setting by the name of its field.
func (s *Settings) set(name, value string) error {
	field := reflect.ValueOf(s).Elem().FieldByName(name)
	if !field.IsValid() || field.Kind() == reflect.Struct {
		return fmt.Errorf("unknown setting %q (valid: %s)", name, strings.Join(settingNames(), ", "))
	}

	var err error
	switch field.Interface().(type) {
	case time.Duration:
		var d time.Duration
		d, err = time.ParseDuration(value)
		if (name == "ProbeInterval" || name == "GossipInterval") && d > 0 && d < minInterval {
			return fmt.Errorf("%s is %v, which is too short: the run would never end", name, d)
		}
		field.SetInt(int64(d))
	case swim.Rules:
		err = s.Rules.UnmarshalText([]byte(value))
	case string:
		field.SetString(value)
	case int:
		var n int
		n, err = strconv.Atoi(value)
		if name == "Values" && n > store.DefaultMaxValue {
			return fmt.Errorf("%s is %d, but a value is limited to %d bytes", name, n, store.DefaultMaxValue)
		}
		if name == "ReceiveBuffer" && n < 0 {
			return fmt.Errorf("%s is %d, but must not be negative", name, n)
		}
		field.SetInt(int64(n))
	case bool:
		field.SetBool(value == "on" || value == "true")
		if !field.Bool() && value != "off" && value != "false" {
			err = fmt.Errorf("%q: want on or off", value)
		}
	}
	return err
}

func settingNames() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Settings]()) {
		if f.Type.Kind() != reflect.Struct {
			names = append(names, f.Name)
		}
	}
	return names
}

// domain returns a node's failure domain: the part of its name before the slash.
func domain(name string) string {
	domain, _, found := strings.Cut(name, "/")
	if !found {
		return ""
	}
	return domain
}
