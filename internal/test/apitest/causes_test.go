package apitest

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/status"
	"github.com/nekton-go/nekton/transport/network"
)

// diagnose does what nekton doctor does.
func (c *cluster) diagnose(from report.Source) []report.Finding {
	before, err := report.AskAll(c.Context(), from)
	time.Sleep(4 * time.Second)
	after, again := report.AskAll(c.Context(), from)
	if err := errors.Join(err, again); err != nil {
		c.Fatal(err)
	}
	return after.Findings(before)
}

func kindsOf(findings []report.Finding) (kinds []string) {
	for _, f := range findings {
		kinds = append(kinds, f.Kind)
	}
	return kinds
}

func TestASurvivorIsBlamedOnlyIfThePeersAbsenceIsUnexplained(t *testing.T) {
	kill := func(c *cluster) { c.nodes[1].Kill(); c.nodes[2].Kill() }
	for name, test := range map[string]struct {
		fault     func(*cluster)
		want      []string
		partition bool // may be named as a possibility
	}{
		"two processes crash": {kill, []string{"process exited"}, false},
		"two containers stop": {func(c *cluster) {
			kill(c)
			time.Sleep(time.Second)
			c.Split([]string{"n0"})
		}, []string{"host unreachable"}, false},
		"two processes are paused": {func(c *cluster) { c.Pause("n1", "n2") }, []string{"process unresponsive"}, false},
		"one crashes and one loses power": {func(c *cluster) {
			c.nodes[1].Kill()
			c.Split([]string{"n2"})
		}, []string{"process exited", "host unreachable"}, false},
		"the node is cut off": {func(c *cluster) { c.Split([]string{"n0"}) }, []string{"host unreachable", "node isolated"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, 3, func(cfg *nekton.Config) {
				cfg.Voters, cfg.Join = []string{"n0", "n1", "n2"}, []string{"n0", "n1", "n2"}
			}, func(c *cluster) {
				defer c.Heal()
				c.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
				time.Sleep(40 * time.Second)
				test.fault(c)
				time.Sleep(15 * time.Second)
				found := c.diagnose(c.nodes[0])
				if want := append([]string{report.QuorumLost}, test.want...); !slices.Equal(kindsOf(found), want) {
					c.Errorf("got %+v, want %q", found, want)
				}
				dashboard := httptest.NewRecorder()
				status.Handler(c.nodes[0], "localhost").ServeHTTP(dashboard, httptest.NewRequest("GET", "http://localhost/cluster.json", nil))
				for _, text := range []string{fmt.Sprint(found), dashboard.Body.String()} {
					if strings.Contains(text, "network partition") != test.partition {
						c.Errorf("a partition is possible: %v, but got %s", test.partition, text)
					}
				}
				if got := c.log.Count("Advertise") + c.log.Count("MTU") + c.log.Count("not UDP"); got > 0 {
					c.Errorf("%d warnings name a false cause", got)
				}
			})
		})
	}
}

// An overloaded host acks too late for the first ping of a probe, but over UDP.
func TestLateAcksAreNotBlockedUDP(t *testing.T) {
	virtual(t, 3, nil, func(c *cluster) {
		c.Delay(nektontest.Link{Only: nektontest.UDP}, 400*time.Millisecond, 600*time.Millisecond)
		if time.Sleep(time.Minute); c.log.Count("not UDP") > 0 {
			c.Error("the log says that UDP is blocked")
		}
	})
}

func TestAStaleKeyIsAKeyMismatch(t *testing.T) {
	old, next := []byte("the old key \x00\x01\x02\x03"), []byte("the new key \x00\x01\x02\x03")
	virtual(t, 1, func(cfg *nekton.Config) { cfg.Keys = [][]byte{old} }, func(c *cluster) {
		client := nekton.Config{Network: c.Host("operator"), Keys: [][]byte{old}}
		for step, keys := range map[int][][]byte{2: {next, old}, 3: {next}} {
			if err := c.nodes[0].SetKeys(keys...); err != nil {
				c.Fatal(err)
			}
			_, err := client.Inspect(c.Context(), "n0", report.Question{})
			if !errors.Is(err, nekton.ErrRefused) || !strings.Contains(err.Error(), "key mismatch") {
				c.Errorf("after step %d of the rotation, got %v", step, err)
			}
		}
	})
}

// The changes that the second process sees after the conflict are more than a summary has room for.
func TestADuplicateNameOutlastsLaterChanges(t *testing.T) {
	virtual(t, 25, nil, func(c *cluster) {
		c.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
		c.start(func(cfg *nekton.Config) { cfg.Name = "n1" })
		time.Sleep(5 * time.Second)
		for _, n := range c.nodes[2:24] {
			_ = n.Close()
		}
		if found := c.diagnose(c.nodes[0]); !slices.Equal(kindsOf(found), []string{"duplicate name"}) {
			c.Errorf("got %+v", found)
		}
	})
}

// Without UDP, every probe waits for TCP, which takes two round trips.
func TestADeadHostWithoutUDPHasTwoCauses(t *testing.T) {
	virtual(t, 5, nil, func(c *cluster) {
		c.Delay(nektontest.Link{}, 45*time.Millisecond, 45*time.Millisecond)
		c.Cut(nektontest.Link{Only: nektontest.UDP})
		c.Split([]string{"n4"})
		c.nodes[4].Kill()
		for range 4 {
			time.Sleep(7 * time.Second)
			for _, f := range c.diagnose(c.nodes[0]) {
				if f.Kind != "UDP blocked" && (f.Kind != "host unreachable" || !slices.Equal(f.Members, []string{"n4"})) {
					c.Errorf("got %+v", f)
				}
			}
		}
		if all, udp := c.log.Count("level=WARN"), c.log.Count("over TCP but not UDP"); all != udp || udp < 4 {
			c.Errorf("%d warnings, %d of them about UDP; want only those, from each node", all, udp)
		}
	})
}

func TestASeedThatCannotSendDoesNotBlameTheAddressesOfJoiners(t *testing.T) {
	virtual(t, 1, nil, func(c *cluster) {
		c.Firewall(nektontest.Link{From: "n0", OneWay: true})
		c.start(nil)
		time.Sleep(20 * time.Second)
		if found := c.diagnose(c.nodes[0]); !slices.Equal(kindsOf(found), []string{"not joined"}) || !slices.Contains(found[0].Members, "n1") {
			c.Errorf("got %+v", found)
		}
	})
}

func TestASeedsErrorFromBeforeTheJoinIsNotLoggedAsTheCauseOfALaterIsolation(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		c.start(nil)
		c.Delay(nektontest.Link{}, 20*time.Millisecond, 40*time.Millisecond)
		heal := c.Break(nektontest.Link{To: "n2"}, network.Fault{Refuse: true}) // as before its process listens
		c.start(func(config *nekton.Config) { config.Join = []string{"n0", "n2"} })
		time.Sleep(500 * time.Millisecond)
		heal()
		c.start(nil)
		time.Sleep(10 * time.Second)
		c.Pause("n0", "n2")
		defer c.Heal()
		c.until(time.Minute, "n1 and n2 warn", func() bool { return c.log.Count("cannot reach any other member") >= 2 })
		if c.log.Count("refused") > 0 {
			c.Error("a paused member is said to refuse connections")
		}
	})
}

func TestASecondAddressIsNoWrongAdvertiseAddress(t *testing.T) {
	virtual(t, 2, nil, func(c *cluster) {
		c.Host("n2")
		second := c.AddAddress("n2")
		c.start(nil)
		time.Sleep(20 * time.Second)
		first, _ := c.nodes[0].Member("n2")
		heal := c.Cut(nektontest.Link{To: first.Addr.Addr().String(), OneWay: true})
		c.until(time.Minute, "all peers use the second address", func() bool {
			return !slices.ContainsFunc(c.nodes[:2], func(n *nekton.Node) bool { m, _ := n.Member("n2"); return m.Addr.Addr() != second })
		})
		if found := c.diagnose(c.nodes[0]); !slices.Contains(kindsOf(found), "wrong advertise address") {
			c.Errorf("while the first address is unreachable, got %+v", found)
		}
		heal()
		if found := c.diagnose(c.nodes[0]); len(found) > 0 {
			c.Errorf("afterwards, got %+v", found)
		}
	})
}
