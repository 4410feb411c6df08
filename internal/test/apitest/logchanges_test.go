package apitest

import (
	"log/slog"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

// logOfFirst gives n0 a log of its own, and all nodes the voters.
func logOfFirst(log *testkit.Log, voters ...string) func(*nekton.Config) {
	return func(c *nekton.Config) {
		c.Voters = voters
		if c.Name == "n0" {
			c.Logger = slog.New(slog.NewTextHandler(log, nil))
		}
	}
}

// expectLog checks that the new Info lines match the patterns one to one, in any order.
func expectLog(c *cluster, log *testkit.Log, patterns ...string) {
	c.Helper()
	lines := slices.DeleteFunc(log.Take(), func(line string) bool { return !strings.Contains(line, "level=INFO") })
	c.Log("\n", strings.Join(lines, ""))
	for _, pattern := range patterns {
		if i := slices.IndexFunc(lines, regexp.MustCompile(pattern).MatchString); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		} else {
			c.Errorf("no line matches %s", pattern)
		}
	}
	if len(lines) > 0 {
		c.Errorf("unexpected lines: %q", lines)
	}
}

func TestTheLogHasEachChangeOfMembershipAndQuorum(t *testing.T) {
	var log testkit.Log
	config := logOfFirst(&log, "n0", "n1", "n2")
	virtual(t, 4, config, func(c *cluster) {
		time.Sleep(time.Minute)
		expectLog(c, &log, `member joined" member=n1 addr=10.0.0.2:7946`, `joined" member=n2`, `joined" member=n3`, `quorum gained`)

		c.nodes[2].Kill()
		c.until(time.Second, "the crash is logged", func() bool { return log.Count("member failed") > 0 })
		expectLog(c, &log, `member failed" member=n2 addr=\S+ reason=".*(connection refused|reported by a peer)`)

		_ = c.nodes[3].Close()
		_ = c.nodes[1].Set("load", 1)
		time.Sleep(time.Minute)
		expectLog(c, &log, `member left" member=n3`)

		c.Split([]string{"n0"})
		time.Sleep(time.Minute)
		expectLog(c, &log, `member failed" member=n1 .*n0 got no ack`, `quorum lost" alive=\[n0\] missing="\[n1 n2\]"`)
		c.Split()
		time.Sleep(time.Minute)
		expectLog(c, &log, `member joined" member=n1`, `quorum gained" alive="\[n0 n1\]" missing=\[n2\]`)

		_ = c.nodes[0].Close()
		expectLog(c, &log)
	})
}

func TestARestartThatOvertakesFailureDetectionIsLogged(t *testing.T) {
	var log testkit.Log
	virtual(t, 2, logOfFirst(&log), func(c *cluster) {
		time.Sleep(time.Minute)
		log.Take()
		c.Split([]string{"n1"})
		c.nodes[1].Kill()
		c.start(func(cfg *nekton.Config) { cfg.Name = "n1" })
		time.Sleep(time.Minute)
		expectLog(c, &log, `member restarted" member=n1 addr=\S+ graceful=false`)
	})
}

// changesIn adds up the single lines and the summaries of one kind of change.
func changesIn(lines []string, change string) (count int) {
	summary := regexp.MustCompile(`change="` + change + `" count=(\d+)`)
	for _, line := range lines {
		if found := summary.FindStringSubmatch(line); found != nil {
			n, _ := strconv.Atoi(found[1])
			count += n
		} else if strings.Contains(line, `msg="nekton: `+change+`"`) {
			count++
		}
	}
	return count
}

func TestManyJoinsAreSummarizedAndCloseWritesTheSummary(t *testing.T) {
	const size = 12
	var log testkit.Log
	virtual(t, size, logOfFirst(&log), func(c *cluster) {
		_ = c.nodes[0].Close()
		if lines := log.Take(); len(lines) != 6 || changesIn(lines, "member joined") != size-1 {
			t.Errorf("want %d joins in 6 lines, got\n%s", size-1, strings.Join(lines, ""))
		}
	})
}
