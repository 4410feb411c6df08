package gossip_test

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

const bridgeIP = "172.17.0.1"

// A bridgedHost has a container bridge as its first interface, with an address that all such hosts share.
type bridgedHost struct {
	nekton.Network
	transport.Resolver
}

func (bridgedHost) InterfaceAddrs() ([]net.Addr, error) {
	return []net.Addr{&net.IPNet{IP: net.ParseIP(bridgeIP), Mask: net.CIDRMask(16, 32)}}, nil
}

// launchBridged starts a node that listens on the wildcard address.
func (s *sites) launchBridged(name, host string) *gossip.Node {
	s.AddAddress(host)
	c := s.config
	c.Name, c.Network = types.NodeId(name), bridgedHost{s.Host(host), s.Host(host).(transport.Resolver)}
	g, err := gossip.NewNode(c)
	s.must(err)
	s.nodes[host] = g
	g.UpdateCluster(s.cluster)
	s.must(g.Start(types.GossipStartConfiguration{}))
	return g
}

func TestANodeOnTheWildcardLearnsItsAddress(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2", "e3")
		first := s.launchBridged("e1", "e1")
		s.expect(fmt.Sprint(first.GetNodes()), bridgeIP) // only a guess so far
		s.launchBridged("e2", "e2")
		replaced := s.launchBridged("e3", "e3")
		time.Sleep(time.Minute)
		s.allAreUp()
		s.expect(fmt.Sprint(first.GetNodes()), "!"+bridgeIP)
		s.expect(s.doctor(first), "!problem")

		successor := s.launchBridged("e3", "spare")
		time.Sleep(time.Minute)
		if was, is := replaced.GetSelfStatus(), successor.GetSelfStatus(); was != types.NODE_STATUS_DOWN || is != up {
			s.Errorf("the replaced process is %v, and its successor %v", was, is)
		}
	})
}

func TestANodeOnTheWildcardLearnsItsAddressFromAnOriginal(t *testing.T) {
	playSites(t, func(s *sites) {
		s.name("e1", "e2")
		o := s.launchOriginal("e1")
		g := s.launchBridged("e2", "e2")
		time.Sleep(2 * time.Minute)
		s.expect(fmt.Sprint(g.GetSelfStatus(), g.GetNodes(), o.members()), "STATUS_UP", "!"+bridgeIP, "e2v1")
	})
}
