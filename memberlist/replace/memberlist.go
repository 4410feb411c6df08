// Package memberlist is the drop-in replacement for hashicorp/memberlist. An application selects it in its go.mod:
//
//	replace github.com/hashicorp/memberlist => github.com/nekton-go/nekton/memberlist/replace latest
//
// It only re-exports [github.com/nekton-go/nekton/memberlist], which has the documentation. It has to be a separate
// module, because it is built under the import path of the module that it replaces.
package memberlist

import (
	"net"

	"github.com/nekton-go/nekton/memberlist"
)

// Aliases for the types of [github.com/nekton-go/nekton/memberlist].
type (
	Address                 = memberlist.Address
	AliveDelegate           = memberlist.AliveDelegate
	Broadcast               = memberlist.Broadcast
	ChannelEventDelegate    = memberlist.ChannelEventDelegate
	CompressionAlgorithm    = memberlist.CompressionAlgorithm
	Config                  = memberlist.Config
	ConflictDelegate        = memberlist.ConflictDelegate
	Delegate                = memberlist.Delegate
	EventDelegate           = memberlist.EventDelegate
	IngestionAwareTransport = memberlist.IngestionAwareTransport
	Keyring                 = memberlist.Keyring
	Memberlist              = memberlist.Memberlist
	MergeDelegate           = memberlist.MergeDelegate
	MockNetwork             = memberlist.MockNetwork
	MockTransport           = memberlist.MockTransport
	NamedBroadcast          = memberlist.NamedBroadcast
	NetTransport            = memberlist.NetTransport
	NetTransportConfig      = memberlist.NetTransportConfig
	NoPingResponseError     = memberlist.NoPingResponseError
	Node                    = memberlist.Node
	NodeAwareTransport      = memberlist.NodeAwareTransport
	NodeEvent               = memberlist.NodeEvent
	NodeEventType           = memberlist.NodeEventType
	NodeSelectionDelegate   = memberlist.NodeSelectionDelegate
	NodeState               = memberlist.NodeState
	NodeStateType           = memberlist.NodeStateType
	Packet                  = memberlist.Packet
	PingDelegate            = memberlist.PingDelegate
	TransmitLimitedQueue    = memberlist.TransmitLimitedQueue
	Transport               = memberlist.Transport
	UniqueBroadcast         = memberlist.UniqueBroadcast
)

// The constants of [github.com/nekton-go/nekton/memberlist].
const (
	MetaMaxSize                = memberlist.MetaMaxSize
	LabelMaxSize               = memberlist.LabelMaxSize
	ProtocolVersionMin         = memberlist.ProtocolVersionMin
	ProtocolVersion2Compatible = memberlist.ProtocolVersion2Compatible
	ProtocolVersionMax         = memberlist.ProtocolVersionMax

	StateAlive   = memberlist.StateAlive
	StateSuspect = memberlist.StateSuspect
	StateDead    = memberlist.StateDead
	StateLeft    = memberlist.StateLeft

	NodeJoin   = memberlist.NodeJoin
	NodeLeave  = memberlist.NodeLeave
	NodeUpdate = memberlist.NodeUpdate

	CompressionAlgorithmLZW    = memberlist.CompressionAlgorithmLZW
	CompressionAlgorithmSnappy = memberlist.CompressionAlgorithmSnappy
)

// Create calls [memberlist.Create].
func Create(conf *Config) (*Memberlist, error) { return memberlist.Create(conf) }

// DefaultLANConfig calls [memberlist.DefaultLANConfig].
func DefaultLANConfig() *Config { return memberlist.DefaultLANConfig() }

// DefaultWANConfig calls [memberlist.DefaultWANConfig].
func DefaultWANConfig() *Config { return memberlist.DefaultWANConfig() }

// DefaultLocalConfig calls [memberlist.DefaultLocalConfig].
func DefaultLocalConfig() *Config { return memberlist.DefaultLocalConfig() }

// LogAddress calls [memberlist.LogAddress].
func LogAddress(addr net.Addr) string { return memberlist.LogAddress(addr) }

// LogConn calls [memberlist.LogConn].
func LogConn(conn net.Conn) string { return memberlist.LogConn(conn) }

// NewKeyring calls [memberlist.NewKeyring].
func NewKeyring(keys [][]byte, primaryKey []byte) (*Keyring, error) {
	return memberlist.NewKeyring(keys, primaryKey)
}

// NewNetTransport calls [memberlist.NewNetTransport].
func NewNetTransport(config *NetTransportConfig) (*NetTransport, error) {
	return memberlist.NewNetTransport(config)
}

// ParseCIDRs calls [memberlist.ParseCIDRs].
func ParseCIDRs(texts []string) ([]net.IPNet, error) { return memberlist.ParseCIDRs(texts) }

// ValidateKey calls [memberlist.ValidateKey].
func ValidateKey(key []byte) error { return memberlist.ValidateKey(key) }
