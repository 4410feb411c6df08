package memberlist

import (
	"testing"
	"testing/synctest"
	"time"
)

// onlyOne is the selection of node a, which chooses b.
type onlyOne struct{ takes time.Duration }

func (o onlyOne) SelectNodes(all []*NodeState) (selected []*NodeState, preferred *NodeState) {
	time.Sleep(o.takes)
	for _, n := range all {
		switch n.Name {
		case "a": // the own node, which is never chosen
			selected = append(selected, n)
		case "b":
			preferred = n
		}
	}
	return selected, preferred
}

// That holds from the start, also for messages that are queued before the delegate has returned for the first time.
func TestWhomTheDelegateSelectsGetsTheGossip(t *testing.T) {
	for _, takes := range []time.Duration{0, 700 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			w, sender, selected, other := new(wire), newProgram("a"), newProgram("b"), newProgram("c")
			a := w.start(t, "a", func(c *Config) { sender.attach(c); c.NodeSelection = onlyOne{takes} })
			join(t, a, w.start(t, "b", selected.attach), w.start(t, "c", other.attach))
			for range 100 {
				sender.queue.QueueBroadcast(message("news"))
			}
			eventually(t, "all was sent", func() bool { return sender.queue.NumQueued() == 0 && selected.has("message news") })
			time.Sleep(time.Second)
			if other.has("message news") {
				t.Errorf("with a delegate that takes %v, c has heard the news, which was for b", takes)
			}
		})
	}
}

// A node gossips a suspicion of its own at once, outside of the rounds.
func TestTheSelectionHoldsWhenAMemberFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, sender, other := new(wire), newProgram("a"), newProgram("c")
		passive := func(c *Config) { c.ProbeInterval = 24 * time.Hour } // so that a is the accuser
		a := w.start(t, "a", func(c *Config) { sender.attach(c); c.NodeSelection = onlyOne{} })
		d := w.start(t, "d", passive)
		join(t, a, w.start(t, "b", passive), w.start(t, "c", func(c *Config) { other.attach(c); passive(c) }), d)
		time.Sleep(10 * time.Second)
		if err := d.Shutdown(); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(time.Minute); a.NumMembers() > 3; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("a still lists d")
			}
			sender.queue.QueueBroadcast(message("news"))
		}
		if other.has("message news") {
			t.Error("c has heard the news, which was for b")
		}
	})
}

func TestShutdownWaitsForOneCallOfASlowSelection(t *testing.T) {
	const takes = 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		for range 20 { // Go chooses at random between channels that are ready
			a := new(wire).start(t, "a", func(c *Config) { c.NodeSelection = onlyOne{takes} })
			time.Sleep(5 * takes / 2)
			began := time.Now()
			if err := a.Shutdown(); err != nil || time.Since(began) > takes {
				t.Fatalf("Shutdown returns %v after %v", err, time.Since(began))
			}
		}
	})
}
