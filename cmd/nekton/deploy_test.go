package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v2"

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
	Spec     struct {
		ServiceName string `yaml:"serviceName"`
		Replicas    int
		MinReady    int `yaml:"minReadySeconds"`
		Template    struct {
			Spec struct {
				Containers []struct {
					Args  []string
					Ports []struct {
						Name          string
						ContainerPort string `yaml:"containerPort"`
					}
					LivenessProbe  probe `yaml:"livenessProbe"`
					ReadinessProbe probe `yaml:"readinessProbe"`
				}
			}
		}
	}
}

type probe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

// The members of the manifest run here, with its flags, and their probes succeed.
func TestTheManifestMakesACluster(t *testing.T) {
	objects := map[string]object{}
	for _, text := range bytes.Split(deployed(t, "kubernetes.yaml"), []byte("\n---\n")) {
		var o object
		if err := yaml.Unmarshal(text, &o); err != nil {
			t.Fatal(err)
		}
		objects[o.Kind] = o
	}
	service, set := objects["Service"].Metadata.Name, objects["StatefulSet"]
	container, ports := set.Spec.Template.Spec.Containers[0], map[string]string{}
	for _, p := range container.Ports {
		ports[p.Name] = p.ContainerPort
	}
	_, usage, _ := runs(t, "agent", "-help")
	if !strings.Contains(usage, `default ":`+ports["nekton-tcp"]+`"`) || ports["nekton-tcp"] != ports["nekton-udp"] {
		t.Errorf("the ports are %v", ports)
	}
	if set.Spec.ServiceName != service {
		t.Errorf("the services are %q and %q", service, set.Spec.ServiceName)
	}
	// A pod may be ready at once. When its voter lends again, others need a moment to notice.
	if wait := time.Duration(set.Spec.MinReady) * time.Second; wait < lease.MaxTerm+lease.MaxTerm/4 {
		t.Errorf("an update waits for %v, and a voter lends nothing for %v", wait, lease.MaxTerm)
	}

	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("MDEyMzQ1Njc4OWFiY2RlZg==\n"), 0o440); err != nil {
		t.Fatal(err)
	}
	here := map[string]string{ // what has another value on this machine
		"-join=" + service: "-join=", "-keys=/etc/nekton/keys": "-keys=" + keys, "-metrics=:" + ports["http"]: "-metrics=127.0.0.1:0",
	}
	var seed string
	var agents []*process
	for i := range set.Spec.Replicas {
		args, found := []string{fmt.Sprintf("-name=%s-%d", set.Metadata.Name, i)}, 0
		for _, arg := range container.Args[1:] {
			if other, differs := here[arg]; differs {
				arg, found = other, found+1
			}
			if arg == "-join=" {
				arg += seed
			}
			args = append(args, arg)
		}
		if found != len(here) {
			t.Fatalf("the arguments are %q, without some of %v", container.Args, here)
		}
		a := launch(t, args...)
		if seed == "" {
			seed = a.line(`listens on (\S+)`)
		}
		agents = append(agents, a)
	}
	for _, a := range agents {
		a.line(`gained the majority: .*`)
		metrics := a.line(`metrics are on (\S+)`)
		for _, p := range []probe{container.LivenessProbe, container.ReadinessProbe} {
			if got := get(t, strings.TrimSuffix(metrics, "/metrics")+p.HTTPGet.Path); got != "ok\n" || ports[p.HTTPGet.Port] != ports["http"] {
				t.Errorf("the probe %v gets %q", p, got)
			}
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
	release := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(module)[1]
	for _, want := range []string{
		"FROM golang:" + string(release) + " ", "EXPOSE 7946/tcp 7946/udp 8080/tcp", `CMD ["agent", "-metrics", ":8080"]`,
	} {
		if !strings.Contains(string(deployed(t, "Dockerfile")), want) {
			t.Errorf("the Dockerfile has no %s", want)
		}
	}
}
