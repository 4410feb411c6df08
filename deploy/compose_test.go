// Package deploy has no code. Its test runs compose.yaml on a Docker engine, and is started by .ci/containers.
package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/report"
)

var (
	voters     = []string{"node-1", "node-2", "node-3"}
	observers  = voters[:2]
	schedulers = []string{"a", "b", "c"}

	memberCount = len(voters) + workerCount
)

// Each fault strikes victim and the leader among the schedulers together.
const victim = "node-3"

// Limits on times. They count from the start of the docker command, and leave room for a slow engine.
const (
	leaveLimit   = 3 * time.Second  // less than the suspicion timeout
	failureLimit = 12 * time.Second // a host failure among three members takes 5 to 7 s
	gapLimit     = 8 * time.Second  // 1.5 times the scheduler's TTL of 3 s, and up to a second before and after that without a job
)

// A fault is a Docker operation, and what it must look like to the cluster.
type fault struct {
	name     string
	do, undo string        // docker commands
	lasts    time.Duration // if it is undone after a fixed time
	state    string        // in which peers come to see the victim; empty if they must not notice
	limit    time.Duration // for that
	doctor   string        // the kind of problem that nekton doctor finds; empty if there is none
}

// A cluster is a project with the record of what the test has measured.
type cluster struct {
	project
	checked    time.Time // the logs have been searched for false positives until then
	quietUntil time.Time // a restarted scheduler grants no lease until then
	recovered  time.Time // the end of the latest fault
	table      []string
}

func TestCompose(t *testing.T) {
	dir := os.Getenv("NEKTON_CONTAINERS")
	if dir == "" {
		t.Skip("needs a Docker engine; run .ci/containers")
	}
	c := &cluster{project: project{T: t, dir: dir, removed: map[string]string{}}}
	defer c.report()
	c.start()
	started := time.Now()
	// The steps that spare the schedulers follow those that restart one, and so fill its quiet period.
	c.inject(fault{name: "`docker kill`", do: "kill", undo: "start", state: report.Failed, limit: failureLimit, doctor: "host unreachable"})
	c.replaceWorkers()
	c.inject(fault{name: "`docker stop`", do: "stop", undo: "start", state: report.Left, limit: leaveLimit})
	c.checkPublishedPorts()
	c.rotateKey()
	c.inject(fault{name: "`docker pause` for 2 s", do: "pause", undo: "unpause", lasts: 2 * time.Second})
	c.inject(fault{name: "`docker pause`", do: "pause", undo: "unpause", state: report.Failed, limit: failureLimit,
		doctor: "process unresponsive"})
	c.inject(fault{name: "`docker network disconnect`", do: "network disconnect " + c.network,
		undo: "network connect --alias NAME " + c.network, state: report.Failed, limit: failureLimit, doctor: "host unreachable"})
	c.inject(fault{name: "`docker restart`", do: "restart", state: report.Left, limit: leaveLimit})
	c.checkDoctor("after all faults of a voter", "")
	c.checkNoRequestFailed(started)
	c.killWorker()
	if lines := c.logs(time.Time{}, `.*reason="another cluster".*`, voters...); len(lines) > 0 {
		t.Errorf("a node takes nekton doctor for a member of another cluster: %v", lines)
	}
}

// Nothing in the shipped file is reachable from other hosts.
func TestComposePublishesOnLoopbackOnly(t *testing.T) {
	text, err := os.ReadFile("compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	lists := regexp.MustCompile(`(?m)^ +ports:(.*)$`).FindAllStringSubmatch(string(text), -1)
	for _, list := range lists {
		if !regexp.MustCompile(`^ \[("127\.0\.0\.1:\d+:\d+"(, )?)+\]$`).MatchString(list[1]) {
			t.Errorf("ports:%s", list[1])
		}
	}
	if len(lists) != len(voters) {
		t.Errorf("%d services publish ports", len(lists))
	}
}

func (c *cluster) start() {
	c.compose("up", "-d")
	c.awaitAlive(voters, memberCount)
	c.quietUntil = time.Now().Add(lease.MaxTerm)
	c.saveReadOnlyKeys()
	c.awaitShards()
	c.checkDoctor("after the start", "")
}

// saveReadOnlyKeys gives nekton doctor on the host the keys that it needs now, and returns them.
func (c *cluster) saveReadOnlyKeys() []string {
	keys := c.run("docker", "exec", c.containers["node-1"], "/nekton", "keys", "/etc/nekton/keys") // fails without encryption
	if err := os.WriteFile(filepath.Join(c.dir, "readonly.keys"), []byte(keys), 0o600); err != nil {
		c.Fatal(err)
	}
	return strings.Fields(keys)
}

// rotateKey runs the commands in the head of compose.yaml back to back. The restarts of later steps show that the new key persists.
func (c *cluster) rotateKey() {
	text, err := os.ReadFile("compose.yaml")
	if err != nil {
		c.Fatal(err)
	}
	old, began := c.saveReadOnlyKeys(), time.Now()
	for _, command := range regexp.MustCompile(`(?m)^# +docker compose (.* rotate .*)`).FindAllStringSubmatch(string(text), -1) {
		c.compose(strings.Fields(command[1])...)
	}
	for _, name := range voters {
		if lines := c.logs(began, `level=INFO .*keys changed.*`, name); len(lines) != 3 {
			c.Errorf("%s has not taken three steps: %v", name, lines)
		}
	}
	if lines := c.logs(began, `.*key mismatch.*`, voters...); len(lines) > 0 {
		c.Errorf("the rotation cost traffic: %v", lines)
	}
	if keys := c.saveReadOnlyKeys(); len(keys) != 1 || keys[0] == old[0] {
		c.Errorf("the read-only keys were %v, and are %v", old, keys)
	}
	c.checkDoctor("after the rotation", "")
	c.record("key rotation", "not detected", c.falsePositives(nil), "–", "–", "")
}

// inject runs a fault and its recovery.
func (c *cluster) inject(f fault) {
	<-time.After(time.Until(c.quietUntil))
	if f.state == report.Left {
		// A scheduler lingers before it leaves if another one has only just returned.
		<-time.After(time.Until(c.recovered.Add(lease.MaxTerm)))
	}
	before := c.awaitJob(time.Now(), "")
	leader, began := before.by, time.Now()
	c.docker(f.do, victim, leader)
	detection := "not detected"
	if f.state == "" {
		<-time.After(time.Until(began.Add(f.lasts)))
	} else {
		detection = f.state + " after " + c.awaitEvent(f.name, began, victim+" "+f.state, f.limit, observers)
		followers := slices.DeleteFunc(slices.Clone(schedulers), func(name string) bool { return name == leader })
		c.awaitEvent(f.name, began, "member "+f.state+" member="+leader+" .*", f.limit, followers) // the library's log
	}
	undone := began // docker restart undoes itself
	if f.undo != "" {
		if f.state != "" {
			c.checkDoctor("after "+f.name, f.doctor)
			c.awaitJob(began, leader)
		}
		undone = time.Now()
		c.docker(f.undo, victim, leader)
	}
	if f.undo == "start" {
		c.quietUntil = time.Now().Add(lease.MaxTerm)
	}
	rejoin := "–"
	if f.state != "" {
		rejoin = c.awaitEvent(f.name, undone, victim+` joined at \S+`, failureLimit, observers)
	}
	c.awaitAlive(voters, memberCount)
	c.awaitJob(time.Now(), "")
	c.recovered = time.Now()
	falsePositives := c.falsePositives(func(l line) bool {
		if failed := cmp.Or(l.match[1], l.match[2]); failed == victim || failed == leader {
			return f.state == report.Failed && l.at.After(began) && l.at.Before(undone)
		}
		return (l.by == victim || l.by == leader) && strings.HasPrefix(f.do, "network") // isolation looks like the failure of all peers
	})
	c.record(f.name, detection, falsePositives, c.leaderGap(f, before, undone), rejoin, f.doctor)
}

// checkPublishedPorts uses every node's dashboard, probes and metrics from the host.
func (c *cluster) checkPublishedPorts() {
	for _, name := range voters {
		for mapping := range strings.SplitSeq(c.run("docker", "port", c.containers[name]), "\n") {
			if !strings.Contains(mapping, "-> 127.0.0.1:") {
				c.Errorf("%s publishes %s", name, mapping)
			}
		}
		address := c.published(name, "8080")
		for path, want := range map[string]string{
			"/": "<title>", "/cluster.json": `"node-1","node-2","node-3"`, "/ready": "ok", "/metrics": `nekton_in_majority{`,
		} {
			if body, err := get(address, path); err != nil || !strings.Contains(string(body), want) {
				c.Errorf("%s%s: want %s, got %v %.500s", name, path, want, err, body)
			}
		}
	}
}

func (c *cluster) awaitAlive(nodes []string, count int) {
	c.Helper()
	want := fmt.Sprintf("quorum and %d live members", count)
	c.awaitView(nodes, want, func(a *report.Answer) bool { return a.Majority && a.Alive == count })
}

// eventTime waits until each of the nodes has printed an event, and returns when the last of them did.
func (c *cluster) eventTime(since time.Time, event string, nodes []string) (last time.Time) {
	c.Helper()
	for _, name := range nodes {
		c.await(func() error {
			lines := c.logs(since, " "+event+"$", name)
			if len(lines) == 0 {
				return fmt.Errorf("%s does not print %q", name, event)
			}
			if lines[0].at.After(last) {
				last = lines[0].at
			}
			return nil
		})
	}
	return last
}

// awaitEvent returns how long it took until all the nodes had printed an event.
func (c *cluster) awaitEvent(what string, since time.Time, event string, limit time.Duration, nodes []string) string {
	c.Helper()
	return c.within(what+": "+event, c.eventTime(since, event, nodes).Sub(since), limit)
}

func (c *cluster) within(what string, took, limit time.Duration) string {
	c.Helper()
	if took > limit {
		c.Errorf("%s took %v, the limit is %v", what, took, limit)
	}
	return fmt.Sprintf("%.1f s", took.Seconds())
}

// falsePositives counts the failure declarations since its last call that are not justified.
func (c *cluster) falsePositives(justified func(line) bool) (count int) {
	c.Helper()
	const failure = `^\S+ (\S+) failed$|member failed member=(\S+).*` // an agent's event, or the library's log in the others
	until := time.Now()
	for _, l := range c.logs(c.checked, failure, c.names()...) {
		if l.at.Before(until) && (justified == nil || !justified(l)) {
			c.Errorf("false positive: %v", l)
			count++
		}
	}
	c.checked = until
	return count
}

const jobLine = `runs the job with fencing token (\d+)`

// awaitJob returns the latest job that a scheduler other than except has run since a time.
func (c *cluster) awaitJob(since time.Time, except string) (job line) {
	c.Helper()
	c.await(func() error {
		jobs := c.logs(since, jobLine, slices.DeleteFunc(slices.Clone(schedulers), func(name string) bool { return name == except })...)
		if len(jobs) == 0 {
			return errors.New("no scheduler runs the job")
		}
		job = jobs[len(jobs)-1]
		return nil
	})
	return job
}

// leaderGap checks that there was one leader at a time since the job before a fault, and returns the longest time between two jobs.
// A paused leader may finish one job when it resumes, which a database would reject for its fencing token.
func (c *cluster) leaderGap(f fault, before line, undone time.Time) string {
	c.Helper()
	var gap time.Duration
	last, mayResume := before, f.do == "pause"
	for _, job := range c.logs(before.at, jobLine, schedulers...) {
		switch {
		case job.token() > last.token() || job.token() == last.token() && job.by == last.by:
			gap, last = max(gap, job.at.Sub(last.at)), job
		case mayResume && job.by == before.by && job.at.After(undone) && job.token() < last.token():
			mayResume = false
			c.Logf("%s: the resumed leader ran one job with its old token", f.name)
		default:
			c.Errorf("%s: two leaders:\n%v\n%v", f.name, last, job)
		}
	}
	return c.within(f.name+": the gap between two jobs", gap, gapLimit)
}

// checkDoctor checks that nekton doctor finds one kind of problem with the victim and nothing else, or no problem if want is empty.
func (c *cluster) checkDoctor(when, want string) {
	c.Helper()
	found := want == ""
	for _, f := range c.doctor() {
		switch {
		case f.Kind == want && slices.Equal(f.Members, []string{victim}):
			found = true
		case f.Note:
		case f.Kind == "process stalling": // true for up to two minutes after a pause, and on a busy host
		case f.Kind == "traffic rejected" && strings.Contains(f.What, "a key that is not installed"):
			// True if Docker has given a node the address of a failed scheduler, which the other schedulers try to reconnect to.
		default:
			c.Errorf("%s, doctor reports: %s", when, f.What)
		}
	}
	if !found {
		c.Errorf("%s, doctor does not report %q", when, want)
	}
}

func (c *cluster) record(operation, detection string, falsePositives int, gap, rejoin, doctor string) {
	row := fmt.Sprintf("| %s | %s | %d | %s | %s | %s |", operation, detection, falsePositives, gap, rejoin, cmp.Or(doctor, "healthy"))
	c.table = append(c.table, row)
	c.Log(time.Now().Format(time.TimeOnly), operation, "done")
}

// report prints the table, and after a failure what the containers have printed.
func (c *cluster) report() {
	if c.Failed() {
		for _, l := range c.logs(time.Time{}, `.+`, c.names()...) {
			fmt.Println(l)
		}
	}
	fmt.Println("| Operation | All peers report | False positives | Leader gap | Rejoined after | `doctor` |")
	fmt.Println("| --- | --- | ---: | ---: | ---: | --- |")
	fmt.Println(strings.Join(c.table, "\n"))
	fmt.Println("Times count from the start of the docker command. The leader gap is the longest time between two jobs, normally 1 s.")
}
