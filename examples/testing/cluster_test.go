package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Ten nodes run for an hour of virtual time, without sockets.
func TestCrashAndPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		var nodes []*nekton.Node
		for i := range 10 {
			name := fmt.Sprint("n", i)
			node, err := nekton.Start(nekton.Config{
				Name:    name,
				Join:    []string{"n0"},
				Network: network.Host(name),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer node.Close()
			nodes = append(nodes, node)
		}
		time.Sleep(10 * time.Second)
		expect(t, nodes, 10)

		nodes[3].Kill()
		nodes = slices.Delete(nodes, 3, 4)
		time.Sleep(time.Hour)
		expect(t, nodes, 9)

		network.Split([]string{"n0", "n1"}) // partitioned from all other hosts
		time.Sleep(time.Minute)
		expect(t, nodes[:2], 2)
		expect(t, nodes[2:], 7)

		network.Split() // heal
		time.Sleep(time.Minute)
		expect(t, nodes, 9)
	})
}

// A registry is the application under test: each member publishes a service. Embedding the node makes it a nektontest.Program.
type registry struct{ *nekton.Node }

func newRegistry(c nekton.Config) (registry, error) {
	c.Values = map[string]any{"service": c.Name}
	node, err := nekton.Start(c)
	return registry{node}, err
}

// missing returns a member whose service this node does not know.
func (r registry) missing() string {
	for _, m := range r.Members() {
		if _, err := nekton.Get[string](m, "service"); err != nil {
			return m.Name
		}
	}
	return ""
}

// Two members cannot reach each other, and all round trips take 40 to 60 ms. Metadata still arrives, by way of the third.
func TestOneBrokenLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, newRegistry, "a", "b", "c")
		c.Delay(nektontest.Link{}, 20*time.Millisecond, 30*time.Millisecond)
		c.Cut(nektontest.Link{From: "a", To: "b"})
		c.Restart("a") // the faults outlast the process
		c.WaitAgreed()
		b, _ := c.Running()["a"].Member("b")
		if service, err := nekton.Get[string](b, "service"); service != "b" {
			t.Errorf("a reads %q: %v", service, err)
		}
	})
}

// The invariant must hold throughout an hour of crashes, partitions, packet loss and pauses.
func TestRandomFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nektontest.NewCluster(t, newRegistry, "a", "b", "c", "d")
		c.WaitAgreed()
		c.RandomFaults(1, time.Hour, func() error {
			for name, r := range c.Running() {
				if other := r.missing(); other != "" {
					return fmt.Errorf("%s lists %s without its metadata", name, other)
				}
			}
			return nil
		})
	})
}

func expect(t *testing.T, nodes []*nekton.Node, members int) {
	t.Helper()
	for _, n := range nodes {
		if got := len(n.Members()); got != members {
			t.Errorf("%s lists %d members, want %d", n.Name(), got, members)
		}
	}
}
