package released

import (
	"fmt"
	"testing"
	"time"

	today "github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

func TestZonesOutliveAnUpgradeAndARollback(t *testing.T) {
	play(t, func(c *cluster) {
		c.network.Delay(nektontest.Link{}, time.Millisecond, 2*time.Millisecond)
		observer := c.today(today.Config{Name: "observer", Zone: "zone-0"})
		for i := range 9 {
			c.today(today.Config{Name: fmt.Sprint("n", i), Zone: fmt.Sprint("zone-", i%2)})
		}
		for step, r := range []release{old, current, old} {
			changing := c.startWith(r, today.Config{Name: "changing", Zone: "zone-1"})
			c.agree()
			time.Sleep(10 * time.Second)
			if m, _ := observer.Member("changing"); m.Zone != "zone-1" {
				c.Errorf("as %s release, the member has the zone %q", r, m.Zone)
			}
			for _, sender := range []node{c.nodes[fmt.Sprint("n", step)], changing} {
				c.spread(sender, fmt.Sprint(sender.Name(), step))
			}
			c.leave(changing.node)
			c.agree()
		}
	})
}

// spread publishes and broadcasts a text. The broadcast has to arrive sooner than it could be repaired.
func (c *cluster) spread(sender node, text string) {
	c.Helper()
	if err := sender.Broadcast("say", []byte(text)); err != nil {
		c.Fatal(err)
	}
	time.Sleep(50 * time.Millisecond)
	for name := range c.nodes {
		if name != sender.Name() && !c.heard(name+" hears "+text) {
			c.Errorf("%s has not got %s", name, text)
		}
	}
	if err := sender.Set("text", text); err != nil {
		c.Fatal(err)
	}
	c.agree()
	time.Sleep(5 * time.Second) // until rounds may run early again
}
