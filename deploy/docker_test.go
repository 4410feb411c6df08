package deploy

// This file drives Docker and reads what the containers report. The other files have the scenarios.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nekton-go/nekton/report"
)

// A project is the running Compose project.
type project struct {
	*testing.T
	dir        string            // has the programs, built for the host, and the read-only keys
	containers map[string]string // container IDs by node name
	workers    []string          // their node names
	removed    map[string]string // the output of removed workers, by node name
	network    string
}

// run runs a command, and returns its standard output.
func (p *project) run(args ...string) string {
	p.Helper()
	var errs bytes.Buffer
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		p.Fatalf("%s: %v\n%s%s", strings.Join(args, " "), err, out, &errs)
	}
	return strings.TrimSpace(string(out))
}

// compose runs Docker Compose, and then finds the containers of the project.
func (p *project) compose(args ...string) {
	p.Helper()
	p.run(append(strings.Fields(os.Getenv("NEKTON_COMPOSE")), args...)...)
	p.containers = map[string]string{}
	p.workers = nil
	filter := "label=com.docker.compose.project=" + os.Getenv("COMPOSE_PROJECT_NAME")
	const format = `{{.ID}} {{.Label "com.docker.compose.service"}} {{.Networks}}`
	for line := range strings.SplitSeq(p.run("docker", "ps", "--filter", filter, "--format", format), "\n") {
		words := strings.Fields(line)
		id, name := words[0], words[1]
		if name == "worker" {
			name = id // its host name
			p.workers = append(p.workers, name)
		}
		p.containers[name], p.network = id, words[2]
	}
}

// docker runs a command on the containers of several nodes at once. NAME in the command stands for the node's name.
func (p *project) docker(command string, names ...string) {
	p.Helper()
	var group sync.WaitGroup
	errs := make([]error, len(names))
	for i, name := range names {
		args := append(strings.Fields(strings.ReplaceAll(command, "NAME", name)), p.containers[name])
		group.Go(func() {
			if out, err := exec.Command("docker", args...).CombinedOutput(); err != nil {
				errs[i] = fmt.Errorf("docker %s on %s: %w: %s", command, name, err, out)
			}
		})
	}
	group.Wait()
	if err := errors.Join(errs...); err != nil {
		p.Fatal(err)
	}
}

// removeWorker ends a worker with docker stop or kill. It removes the container, so that Compose does not start it again.
func (p *project) removeWorker(command, name string) {
	p.Helper()
	p.docker(command, name)
	p.removed[name] = p.output(name)
	p.docker("rm", name)
	delete(p.containers, name)
	p.workers = slices.DeleteFunc(slices.Clone(p.workers), func(worker string) bool { return worker == name })
}

// published returns the host's address for a port of a container. Docker chooses another one at each start.
func (p *project) published(name, port string) string {
	p.Helper()
	return p.run("docker", "port", p.containers[name], port)
}

// await polls until check returns nil. Its timeout only ends a test that has failed: times are measured from the logs.
func (p *project) await(check func() error) {
	p.Helper()
	deadline := time.Now().Add(time.Minute)
	for poll := time.Tick(250 * time.Millisecond); ; <-poll {
		if err := check(); err == nil {
			return
		} else if time.Now().After(deadline) {
			p.Fatal(err)
		}
	}
}

func get(address, path string) ([]byte, error) {
	response, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + address + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %s", address, path, response.Status, body)
	}
	return body, err
}

// awaitView waits until the view of each of the nodes, read through its published port, satisfies a condition.
func (p *project) awaitView(nodes []string, want string, is func(*report.Answer) bool) {
	p.Helper()
	for _, name := range nodes {
		address := p.published(name, "8080")
		p.await(func() error {
			var view report.Answer
			body, err := get(address, "/report.json")
			if err == nil {
				err = json.Unmarshal(body, &view)
			}
			if err == nil && !is(&view) {
				err = fmt.Errorf("%s does not report %s: %s", name, want, body)
			}
			return err
		})
	}
}

// doctor runs nekton doctor on the host, through the published port of node-1.
func (p *project) doctor() []report.Finding {
	p.Helper()
	keys := filepath.Join(p.dir, "readonly.keys")
	cmd := exec.Command(filepath.Join(p.dir, "nekton"), "doctor", "-json", "-keys", keys, p.published("node-1", "7946"))
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, _ := cmd.Output() // the exit status is 1 if it finds a problem
	var diagnosis struct{ Findings []report.Finding }
	if err := json.Unmarshal(out, &diagnosis); err != nil {
		p.Fatalf("nekton doctor: %v\n%s", err, &errs)
	}
	return diagnosis.Findings
}

// A line is a line of a container's output that matches a pattern.
type line struct {
	at    time.Time
	by    string
	match []string
}

func (l line) String() string {
	return fmt.Sprintf("%s %s: %s", l.at.Format("15:04:05.000"), l.by, l.match[0])
}

// token returns the fencing token that the last group of the pattern has matched.
func (l line) token() int64 {
	token, _ := strconv.ParseInt(l.match[len(l.match)-1], 10, 64)
	return token
}

// names returns the nodes that have output: those that run, and the removed workers.
func (p *project) names() []string {
	return slices.AppendSeq(slices.Collect(maps.Keys(p.containers)), maps.Keys(p.removed))
}

// output returns all that a node has printed, with a timestamp on each line.
func (p *project) output(name string) string {
	p.Helper()
	if saved, ok := p.removed[name]; ok {
		return saved
	}
	out, err := exec.Command("docker", "logs", "--timestamps", p.containers[name]).CombinedOutput()
	if err != nil {
		p.Fatalf("docker logs of %s: %v: %s", name, err, out)
	}
	return string(out)
}

// logs returns the lines that the nodes have printed since a time and that match a pattern, oldest first.
func (p *project) logs(since time.Time, pattern string, names ...string) (lines []line) {
	p.Helper()
	re := regexp.MustCompile(pattern)
	for _, name := range names {
		for text := range strings.SplitSeq(p.output(name), "\n") {
			stamp, text, _ := strings.Cut(text, " ")
			at, _ := time.Parse(time.RFC3339Nano, stamp)
			// Docker stamps a line when it reads it, which is too late to order a handoff. So prefer a worker's own timestamp.
			const layout = "2006/01/02 15:04:05.000000"
			if own, err := time.Parse(layout, text[:min(len(text), len(layout))]); err == nil {
				at = own
			}
			if match := re.FindStringSubmatch(text); match != nil && !at.Before(since) {
				lines = append(lines, line{at, name, match})
			}
		}
	}
	slices.SortStableFunc(lines, func(a, b line) int { return a.at.Compare(b.at) })
	return lines
}
