package memberlist

import (
	"io"
	"net"
	"strings"
	"testing"
)

// hostScript returns the commands of ip for a host with three running interfaces, and further commands that semicolons separate.
func hostScript(commands string) string {
	return "link set lo up\n" + addLink("e0") + addLink("e1") + addLink("e2") + strings.ReplaceAll(commands, "; ", "\n") + "\n"
}

const publicUplink = "addr add 203.0.113.5/24 dev e0; route add default via 203.0.113.1"

// createOnHost starts a node with the LAN defaults, on a free port.
func createOnHost(t *testing.T, change func(*Config)) (*Memberlist, error) {
	c := DefaultLANConfig()
	c.LogOutput, c.BindPort = io.Discard, 0
	change(c)
	m, err := Create(c)
	if err == nil {
		t.Cleanup(func() { _ = m.Shutdown() })
	}
	return m, err
}

// Each result is that of hashicorp/memberlist v0.7.0.
func TestTheDefaultAddressIsMemberlists(t *testing.T) {
	skipIfShort(t)
	const privateUplink = "addr add 192.168.7.5/24 dev e0; route add default via 192.168.7.1"
	for name, c := range map[string]struct{ host, want string }{
		"VPN":              {publicUplink + "; addr add 100.101.1.5/32 dev e1", "100.101.1.5"},
		"networks":         {publicUplink + "; addr add 192.168.7.5/24 dev e1; addr add 10.1.0.5/16 dev e2", "10.1.0.5"},
		"equal networks":   {publicUplink + "; addr add 10.2.0.5/24 dev e1; addr add 10.1.0.5/24 dev e2", "10.2.0.5"},
		"subnets":          {privateUplink + "; addr add 10.1.0.5/16 dev e0", "10.1.0.5"},
		"containers":       {privateUplink + "; addr add 172.17.0.1/16 dev e1", "192.168.7.5"},
		"tunnel for all":   {privateUplink + "; addr add 10.8.0.5/16 dev e1; route add 128.0.0.0/1 dev e1", "192.168.7.5"},
		"no gateway":       {"addr add 192.168.7.5/24 dev e0; addr add 10.1.0.5/16 dev e1; route add default dev e0 metric 1", "10.1.0.5"},
		"no carrier":       {publicUplink + "; addr add 172.17.0.1/16 dev e1; link set to-e1 down", "172.17.0.1"},
		"interface down":   {publicUplink + "; addr add 10.0.0.5/8 dev e1; link set e1 down; addr add 10.1.0.5/24 dev e2", "10.1.0.5"},
		"loopback alias":   {publicUplink + "; addr add 10.0.0.9/32 dev lo", "10.0.0.9"},
		"IPv6 on uplink":   {publicUplink + "; addr add fd00::5/64 dev e0 nodad; addr add 172.17.0.1/16 dev e1", "fd00::5"},
		"IPv4 before IPv6": {publicUplink + "; addr add fd00::5/16 dev e1 nodad; addr add 10.1.0.5/24 dev e2", "10.1.0.5"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !isInOwnNetwork(t) {
				return
			}
			runIP(t, hostScript(c.host))
			m, err := createOnHost(t, func(*Config) {})
			if err != nil {
				t.Fatal(err)
			}
			if got := m.LocalNode().Addr.String(); got != c.want {
				t.Errorf("the node advertises %s, want %s", got, c.want)
			}
		})
	}
}

func TestAHostWithOnlyAPublicAddressNeedsAKeyOrASetting(t *testing.T) {
	skipIfShort(t)
	if !isInOwnNetwork(t) {
		return
	}
	configureHost(t, hostScript(publicUplink))
	key := []byte("0123456789abcdef")
	for name, c := range map[string]struct {
		change func(*Config)
		starts bool
	}{
		"the defaults":           {func(*Config) {}, false},
		"a key that is optional": {func(c *Config) { c.SecretKey, c.GossipVerifyIncoming = key, false }, false},
		"a key":                  {func(c *Config) { c.SecretKey = key }, true},
		"an advertised address":  {func(c *Config) { c.AdvertiseAddr = "203.0.113.5" }, true},
		"a bound address":        {func(c *Config) { c.BindAddr = "203.0.113.5" }, true},
		"an empty BindAddr":      {func(c *Config) { c.BindAddr = "" }, true},
		"an advertised wildcard": {func(c *Config) { c.AdvertiseAddr = "0.0.0.0" }, true},
	} {
		for _, isWrapped := range []bool{false, true} {
			m, err := createOnHost(t, func(config *Config) {
				c.change(config)
				if isWrapped {
					nt, err := NewNetTransport(&NetTransportConfig{BindAddrs: []string{config.BindAddr}})
					if err != nil {
						t.Fatal(err)
					}
					t.Cleanup(func() { _ = nt.Shutdown() })
					config.Transport = struct{ Transport }{nt}
				}
			})
			switch {
			case c.starts && (err != nil || m.LocalNode().Addr.String() != "203.0.113.5"):
				t.Errorf("with %s, wrapped %t: the node does not start at its public address: %v", name, isWrapped, err)
			case !c.starts && (err == nil || !strings.Contains(err.Error(), "set SecretKey")):
				t.Errorf("with %s, wrapped %t: Create returned %v", name, isWrapped, err)
			}
		}
	}
}

func TestANodeThatStartsBeforeItsNetworkRefusesPublicPeers(t *testing.T) {
	skipIfShort(t)
	if !isInOwnNetwork(t) {
		return
	}
	configureHost(t, hostScript(""))
	early, err := createOnHost(t, func(c *Config) { c.Name = "early" })
	if err != nil {
		t.Fatal(err)
	}
	configureHost(t, "addr add 203.0.113.5/24 dev e0\naddr add 10.1.0.5/24 dev e1\n")
	_, port, _ := net.SplitHostPort(early.LocalNode().Address())
	for addr, isAdmitted := range map[string]bool{"203.0.113.5": false, "10.1.0.5": true} {
		peer, err := createOnHost(t, func(c *Config) { c.Name, c.BindAddr = addr, addr })
		if err != nil {
			t.Fatal(err)
		}
		if _, err := peer.Join([]string{net.JoinHostPort(addr, port)}); (err == nil) != isAdmitted {
			t.Errorf("a join from %s returned %v", addr, err)
		}
	}
}
