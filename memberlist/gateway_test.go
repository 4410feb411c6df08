package memberlist

import (
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A gateway reaches nodes by their names, because all have one address, as in Consul's "WAN federation via mesh gateways".
type gateway struct {
	*MockTransport
	hosts *sync.Map // the address of each in memory, by name
	lost  string    // packets to this one get lost
}

func (g gateway) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return net.IP{10, 0, 0, 1}, 8302, nil
}

func (g gateway) WriteToAddress(b []byte, to Address) (time.Time, error) {
	host, known := g.hosts.Load(to.Name)
	if !known {
		return time.Time{}, errors.New("nobody has that name")
	}
	if to.Name == g.lost {
		return time.Now(), nil
	}
	return g.WriteTo(b, host.(string))
}

func (g gateway) DialAddressTimeout(to Address, timeout time.Duration) (net.Conn, error) {
	host, known := g.hosts.Load(to.Name)
	if !known {
		return nil, errors.New("nobody has that name")
	}
	return g.DialTimeout(host.(string), timeout)
}

func TestMembersMayShareAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, hosts, programs := new(wire), new(sync.Map), map[string]*program{}
		lost := map[string]string{"b": "c", "c": "b"}
		var nodes []*Memberlist
		for _, name := range []string{"a", "b", "c"} {
			p := newProgram(name)
			programs[name] = p
			m := w.start(t, name, func(c *Config) {
				p.attach(c)
				host := c.Transport.(*MockTransport)
				hosts.Store(name, host.addr.String())
				c.Transport, c.RequireNodeNames = gateway{host, hosts, lost[name]}, true
			})
			nodes = append(nodes, m)
			if _, err := m.Join([]string{"a/10.0.0.1:8302"}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Minute)
		for i, m := range nodes {
			p := programs[m.LocalNode().Name]
			if n := m.NumMembers(); n != 3 {
				t.Errorf("%v knows %d members", m.LocalNode(), n)
			}
			for j, o := range nodes {
				if name := o.LocalNode().Name; p.has(name + " failed") {
					t.Errorf("to %v, %s has failed", m.LocalNode(), name)
				} else if i != j && !slices.ContainsFunc(p.heard, func(s string) bool { return s == "state of "+name+", join false" }) {
					t.Errorf("%v has not compared tables with %s", m.LocalNode(), name)
				}
			}
		}
	})
}
