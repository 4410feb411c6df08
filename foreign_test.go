//go:build go1.25

package nekton_test

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// A neighborhood has several clusters with the default Config on one network.
type neighborhood struct {
	t       *testing.T
	network nektontest.Network
	log     journal
}

func (s *neighborhood) start(name, host string, seeds ...string) *nekton.Node {
	s.t.Helper()
	time.Sleep(time.Millisecond) // instance IDs are made from the clock
	n, err := nekton.Start(nekton.Config{
		Name: name, Join: seeds, Network: s.network.Host(host), Logger: slog.New(slog.NewTextHandler(&s.log, nil)),
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(n.Kill)
	return n
}

// expectCluster fails unless the nodes run, and each lists exactly these nodes.
func (s *neighborhood) expectCluster(nodes ...*nekton.Node) {
	s.t.Helper()
	var want []string
	for _, n := range nodes {
		self, _ := n.Member(n.Name())
		want = append(want, fmt.Sprint(self.Name, "@", self.Addr))
	}
	slices.Sort(want)
	for _, n := range nodes {
		var got []string
		for _, m := range n.Members() {
			got = append(got, fmt.Sprint(m.Name, "@", m.Addr))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			s.t.Errorf("%s lists %v, want %v", n.Name(), got, want)
		}
	}
}

func TestClustersDoNotMergeThroughAReusedAddress(t *testing.T) {
	for _, c := range []struct {
		name     string
		heir     string        // the name of the process of y that gets the address of app-2 of x
		pause    time.Duration // until it does
		powerOff bool          // x sees no connection end, and goes on sending to app-2
		survivor bool          // x has one member left
		seed     bool          // the address is a seed of x
	}{
		{name: "another name, at once", heir: "app-3"},
		{name: "the same name, at once", heir: "app-2"},
		{name: "another name, later", heir: "app-3", pause: 70 * time.Second},
		{name: "the same name, later", heir: "app-2", pause: 70 * time.Second},
		{name: "another name, while the member is listed", heir: "app-3", powerOff: true},
		{name: "the same name, while the member is listed", heir: "app-2", powerOff: true},
		{name: "a sole survivor", heir: "app-2", survivor: true},
		{name: "a seed that DNS still returns", heir: "app-3", seed: true, pause: time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &neighborhood{t: t}
				seeds := []string{"x0"}
				if c.seed {
					seeds = append(seeds, "reused")
				}
				x := []*nekton.Node{s.start("app-0", "x0", seeds...)}
				if !c.survivor {
					x = append(x, s.start("app-1", "x1", seeds...))
				}
				y := []*nekton.Node{s.start("app-0", "y0"), s.start("app-1", "y1", "y0")}
				old := s.start("app-2", "reused", "x0")
				time.Sleep(5 * time.Second)
				if c.powerOff || c.seed { // the heir joins y before x can reach it
					s.network.Split([]string{"x0", "x1"})
				}
				old.Kill()
				time.Sleep(c.pause)
				y = append(y, s.start(c.heir, "reused", "y0"))
				time.Sleep(50 * time.Millisecond)
				s.network.Split()
				time.Sleep(40 * time.Second)
				s.expectCluster(x...)
				s.expectCluster(y...)
				if s.log.count("process of another cluster") == 0 {
					t.Error("the log does not mention the foreign process")
				}
			})
		})
	}
}

// A request for a member that has just crashed reaches the foreign process, which says that it is not meant.
func TestAskDoesNotMergeClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &neighborhood{t: t}
		x, old, y := s.start("app-0", "x0"), s.start("app-1", "reused", "x0"), s.start("web-0", "y0")
		time.Sleep(5 * time.Second)
		old.Kill()
		heir := s.start("web-1", "reused", "y0")
		time.Sleep(time.Millisecond)
		if _, err := x.Ask(t.Context(), "app-1", "topic", nil); !errors.Is(err, nekton.ErrNoMember) {
			t.Error(err)
		}
		s.expectCluster(x)
		s.expectCluster(y, heir)
	})
}

func TestMembersThatRestartWithoutAReachableSeedAreTakenBack(t *testing.T) {
	for _, pause := range []time.Duration{0, 10 * time.Second} {
		t.Run(fmt.Sprint("alone, after ", pause), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &neighborhood{t: t}
				a, b, c := s.start("a", "a"), s.start("b", "b", "a"), s.start("c", "c", "a")
				time.Sleep(5 * time.Second)
				c.Kill()
				time.Sleep(pause)
				c = s.start("c", "c")
				time.Sleep(15 * time.Second)
				s.expectCluster(a, b, c)
			})
		})
	}
	t.Run("two that find each other first", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := &neighborhood{t: t}
			a, b, c := s.start("a", "a"), s.start("b", "b", "a"), s.start("c", "c", "a")
			time.Sleep(5 * time.Second)
			s.network.Split([]string{"a"})
			b.Kill()
			c.Kill()
			b, c = s.start("b", "b"), s.start("c", "c", "b")
			time.Sleep(10 * time.Second)
			s.network.Split()
			time.Sleep(15 * time.Second)
			s.expectCluster(a, b, c)
		})
	})
}
