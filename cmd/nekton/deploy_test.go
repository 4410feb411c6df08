package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	goversion "go/version"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/nekton-go/nekton/lease"
)

func deployed(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// An object is what the tests need of those in kubernetes.yaml.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		Ports       []struct{ Name, Port, Protocol string }
		Template    struct {
			Spec struct {
				Security struct {
					Seccomp struct{ Type string } `yaml:"seccompProfile"`
				} `yaml:"securityContext"`
				Spread []struct {
					Key string `yaml:"topologyKey"`
				} `yaml:"topologySpreadConstraints"`
				Containers []container
			}
		}
	}
}

type container struct {
	Args []string
	Env  []struct {
		Name      string
		ValueFrom struct {
			FieldRef struct {
				Path string `yaml:"fieldPath"`
			} `yaml:"fieldRef"`
		} `yaml:"valueFrom"`
	}
	Ports []struct {
		Name, Protocol string
		Port           string `yaml:"containerPort"`
	}
	Resources      struct{ Requests map[string]string }
	LivenessProbe  probe `yaml:"livenessProbe"`
	ReadinessProbe probe `yaml:"readinessProbe"`
}

type probe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
	Delay   int                         `yaml:"initialDelaySeconds"`
}

// manifest returns the objects of kubernetes.yaml by kind, and the container of the voters.
func manifest(t *testing.T) (map[string]object, container) {
	objects := map[string]object{}
	for text := range bytes.SplitSeq(deployed(t, "kubernetes.yaml"), []byte("\n---\n")) {
		var o object
		if err := yaml.Unmarshal(text, &o); err != nil {
			t.Fatal(err)
		}
		objects[o.Kind] = o
	}
	return objects, objects["StatefulSet"].Spec.Template.Spec.Containers[0]
}

func TestTheManifestAgreesWithKubernetes(t *testing.T) {
	objects, container := manifest(t)
	service, set := objects["Service"], objects["StatefulSet"]
	var inPod, inService []string
	for _, p := range container.Ports {
		inPod = append(inPod, p.Name+"="+p.Port+"/"+p.Protocol)
	}
	for _, p := range service.Spec.Ports {
		inService = append(inService, p.Name+"="+p.Port+"/"+p.Protocol)
	}
	if want := "[nekton-tcp=7946/TCP nekton-udp=7946/UDP http=8080/TCP]"; fmt.Sprint(inPod) != want || fmt.Sprint(inService) != want {
		t.Errorf("the pod has the ports %v and the service %v, want %s", inPod, inService, want)
	}
	if _, usage, _ := runs(t, "agent", "-help"); !strings.Contains(usage, `default ":7946"`) {
		t.Error("the agent has another default port")
	}
	if set.Spec.ServiceName != service.Metadata.Name {
		t.Errorf("the services are %q and %q", service.Metadata.Name, set.Spec.ServiceName)
	}
	// Only readiness delays both updates and drains. Once a voter grants leases again, candidates need a moment to notice.
	if wait := time.Duration(container.ReadinessProbe.Delay) * time.Second; wait < lease.MaxTerm+lease.MaxTerm/4 {
		t.Errorf("a pod may be ready after %v, but a voter grants no lease for %v", wait, lease.MaxTerm)
	}
	// A constraint replaces the scheduler's default ones, so the voters need both.
	if spread := fmt.Sprint(set.Spec.Template.Spec.Spread); spread != "[{topology.kubernetes.io/zone} {kubernetes.io/hostname}]" {
		t.Errorf("the voters are spread over %s", spread)
	}
	for _, kind := range []string{"StatefulSet", "Deployment"} {
		pod := objects[kind].Spec.Template.Spec
		if profile := pod.Security.Seccomp.Type; profile != "RuntimeDefault" {
			t.Errorf("%s: the Pod Security level restricted rejects the seccomp profile %q", kind, profile)
		}
		if env := fmt.Sprint(pod.Containers[0].Env); env != "[{ZONE {{metadata.labels['topology.kubernetes.io/zone']}}}]" {
			t.Errorf("%s: the pods get their zone from %s", kind, env)
		}
		if requests := pod.Containers[0].Resources.Requests; requests["cpu"] == "" || requests["memory"] == "" {
			t.Errorf("%s: with the requests %v, the pods get the least CPU and are evicted first", kind, requests)
		}
	}
}

// Compose stops a service before those that it depends on, and workers need the voters to hand their keys over.
func TestComposeStopsWorkersBeforeVoters(t *testing.T) {
	_, worker, _ := bytes.Cut(deployed(t, "compose.yaml"), []byte("\n  worker:\n"))
	for _, voter := range []string{"node-1", "node-2", "node-3"} {
		if !regexp.MustCompile(`depends_on:.*(\n      .*)*\n      ` + voter + ":").Match(worker) {
			t.Errorf("the workers do not depend on %s", voter)
		}
	}
}

// launchWorker runs examples/shards in a process of its own.
func launchWorker(t *testing.T, args ...string) *process {
	program := filepath.Join(t.TempDir(), "shards.exe")
	if out, err := exec.Command("go", "build", "-C", "../..", "-o", program, "./examples/shards").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := &process{t: t}
	cmd := exec.CommandContext(t.Context(), program, append([]string{"-name=worker", "-listen=127.0.0.1:0"}, args...)...)
	cmd.Stderr = &p.errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Wait() // the end of the test has killed it
		if t.Failed() {
			t.Log(p.errs.String())
		}
	})
	return p
}

// The pods of the manifest run here with its flags, pass its probes, run shards, and grow to five voters.
func TestTheManifestMakesAClusterThatGrows(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for seconds")
	}
	t.Parallel()
	objects, container := manifest(t)
	set, dir := objects["StatefulSet"], t.TempDir()
	keys, voters := filepath.Join(dir, "keys"), filepath.Join(dir, "voters.json")
	writeVoters := func(text string) {
		if err := errors.Join(os.WriteFile(voters+"+", []byte(text), 0o644), os.Rename(voters+"+", voters)); err != nil {
			t.Fatal(err)
		}
	}
	runs(t, "keygen", keys)
	writeVoters(objects["ConfigMap"].Data["voters.json"])
	join := "-join=" + objects["Service"].Metadata.Name
	here := map[string]string{ // what has another value on this machine
		join: "-join=", "-keys=/etc/nekton/keys": "-keys=" + keys, "-metrics=:8080": "-metrics=127.0.0.1:0",
		"-voters-file=/etc/nekton-voters/voters.json": "-voters-file=" + voters,
		"-zone=$(ZONE)": "-zone=west", "-hide-shards": "-hide-shards",
	}
	checkProbes := func(url string, probes ...probe) {
		for _, p := range probes {
			if got := get(t, url+p.HTTPGet.Path); got != "ok\n" || p.HTTPGet.Port != "http" {
				t.Errorf("the probe %v gets %q", p, got)
			}
		}
	}
	var pods []*process
	scale := func(replicas int) {
		for i := len(pods); i < replicas; i++ {
			args := []string{fmt.Sprintf("-name=%s-%d", set.Metadata.Name, i)}
			for _, arg := range container.Args[1:] {
				if here[arg] == "" {
					t.Fatalf("the test does not know the argument %s", arg)
				}
				args = append(args, here[arg])
			}
			pods = append(pods, launch(t, args...))
			here[join] = "-join=" + pods[0].line(`listens on (\S+)`)
		}
		for _, pod := range pods {
			pod.line(`gained the majority: .*`)
			checkProbes(pod.line(`metrics are on (\S+)/metrics`), container.LivenessProbe, container.ReadinessProbe)
		}
	}
	scale(set.Spec.Replicas)

	here["-data=/data"] = "-data=" + dir
	here["-probes=:8080"] = "-probes=127.0.0.1:0"
	here[objects["Service"].Metadata.Name] = pods[0].line(`listens on (\S+)`)
	template := objects["Deployment"].Spec.Template.Spec.Containers[0]
	var args []string
	for _, arg := range template.Args {
		args = append(args, cmp.Or(here[arg], arg))
	}
	worker := launchWorker(t, args...)
	probes := worker.line(`probes are on (\S+)`)
	worker.line(`user-\d+: 1 on worker`) // it is ready only when the voters have accepted it
	checkProbes(probes, template.LivenessProbe, template.ReadinessProbe)
	pods[0].line(`worker joined at .*`)
	if lines := pods[0].out.String(); strings.Contains(lines, "nekton/shard/") {
		t.Errorf("the agent prints the metadata of package shard:\n%s", lines)
	}

	scale(5)
	writeVoters(`["nekton-0", "nekton-1", "nekton-2", "nekton-3", "nekton-4"]`)
	for _, pod := range pods {
		pod.line(`voters file applied.*nekton-4.*`)
	}
	pods[0].exits(exitOK)
	pods[1].exits(exitOK)
	pods[2].exits(exitOK)
	pods[4].line(`lost the majority: alive are \[nekton-3 nekton-4\], missing \[nekton-0 nekton-1 nekton-2\]`)
}

// The dashboard shows metadata, so -metrics alone does not serve it.
func TestTheAgentServesTheDashboardOnlyOnRequest(t *testing.T) {
	with := launch(t, "-name", "a", "-metrics", "127.0.0.1:0", "-dashboard").line(`the dashboard is on (\S+)`)
	if page := get(t, with+"cluster.json"); !strings.Contains(page, `"names":["a"]`) {
		t.Errorf("got %s", page)
	}
	without := launch(t, "-name", "b", "-metrics", "127.0.0.1:0").line(`metrics are on (\S+)metrics`)
	for _, path := range []string{"", "cluster.json", "report.json"} {
		response, err := http.Get(without + path)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != http.StatusNotFound {
			t.Errorf("/%s: %s", path, response.Status)
		}
	}
}

// get waits until a page is there, and returns it.
func get(t *testing.T, url string) string {
	t.Helper()
	var last any
	for range 100 {
		response, err := http.Get(url)
		if last = err; err == nil {
			page, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if last = response.Status; response.StatusCode == http.StatusOK {
				return string(page)
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Errorf("%s: %v", url, last)
	return ""
}

// The image has the version of Go that the command needs, and the ports of the manifest.
func TestTheImageFits(t *testing.T) {
	module, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	needs := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(module)[1]
	has := regexp.MustCompile(`(?m)^ARG GO_IMAGE=golang:(\S+)`).FindSubmatch(deployed(t, "Dockerfile"))[1]
	if goversion.Compare("go"+string(has), "go"+string(needs)) < 0 {
		t.Errorf("the Dockerfile has Go %s, and the command needs %s", has, needs)
	}
	for _, want := range []string{"EXPOSE 7946/tcp 7946/udp 8080/tcp", `CMD ["agent", "-keys", "/etc/nekton/keys", "-metrics", ":8080"]`} {
		if !strings.Contains(string(deployed(t, "Dockerfile")), want) {
			t.Errorf("the Dockerfile has no %s", want)
		}
	}
}
