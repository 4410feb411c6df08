package deployments

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/nektontest"
)

// Both seeds return at their addresses under new names, and find each other first.
func TestTheWarningAboutAnotherClusterNamesARenamedSeed(t *testing.T) {
	for _, cluster := range []string{"", "shop"} {
		t.Run("cluster="+cluster, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log testkit.Log
				starts := 0
				c := nektontest.NewCluster(t, func(c nekton.Config) (*nekton.Node, error) {
					starts++
					return nekton.Start(nekton.Config{
						Name: fmt.Sprint(c.Name, "-", starts), Cluster: cluster, Join: []string{"s1", "s2"},
						Network: c.Network, Logger: slog.New(slog.NewTextHandler(&log, nil)),
					})
				}, "s1", "s2", "c1", "c2")
				time.Sleep(10 * time.Second)
				_, _ = c.Stop("s1"), c.Stop("s2")
				time.Sleep(time.Second)
				c.Start("s1")
				c.Start("s2")
				testkit.Until(t, 70*time.Second, tick, "the seeds are accepted", func() bool { return len(c.Running()["c1"].Members()) == 4 })
				hasAdvice := log.Count("set Config.Cluster") > 0
				if log.Count("renamed seed") == 0 || hasAdvice != (cluster == "") {
					t.Errorf("want a warning that names a renamed seed, and advises Config.Cluster only if that is unset:\n%s", &log)
				}
			})
		})
	}
}
