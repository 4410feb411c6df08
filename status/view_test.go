package status_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
	"github.com/nekton-go/nekton/status"
)

func TestANewcomerIsNotShownToSeeAFailedMemberAlive(t *testing.T) {
	for name, fail := range map[string]func(*nektontest.Cluster[*nekton.Node]){
		"crash":     func(c *nektontest.Cluster[*nekton.Node]) { c.Crash("c") },
		"partition": func(c *nektontest.Cluster[*nekton.Node]) { c.Split([]string{"c"}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := nektontest.NewCluster(t, nekton.Start, "a", "b", "c")
			c.WaitAgreed()
			fail(c)
			time.Sleep(time.Minute)
			c.Start("d")
			c.Start("e")
			time.Sleep(time.Minute)
			for _, source := range []string{"a", "d"} {
				var view struct {
					Nodes []struct {
						Name  string
						Holds map[string]string
					}
				}
				w := get(status.Handler(c.Running()[source]), "/cluster.json", "localhost")
				if err := json.Unmarshal(w.Body.Bytes(), &view); err != nil || len(view.Nodes) != 5 {
					t.Fatal(err, w.Body)
				}
				for _, n := range view.Nodes {
					if n.Name != "c" && (n.Holds["c"] == "" || len(n.Holds) != 1) {
						t.Errorf("after a %s, through %s: %s sees all alive but %v", name, source, n.Name, n.Holds)
					}
				}
			}
		})
	}
}
