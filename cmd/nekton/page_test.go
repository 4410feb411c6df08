package main

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
)

func TestThePageOfAClusterNeedsNoLineInItsPrograms(t *testing.T) {
	node, err := nekton.Start(nekton.Config{Name: "store-a", Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var out, errs testkit.Log
	ended := make(chan int)
	go func() {
		ended <- run(ctx, []string{"page", "-listen", "127.0.0.1:0", node.Report().Addr.String()}, &out, &errs)
	}()
	url := ""
	for ; url == "" && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) { // the command has no other way to tell
		url = regexp.MustCompile(`http://\S+`).FindString(out.String())
	}
	for path, want := range map[string]string{"": "<!doctype html>", "cluster.json": `"store-a"`} {
		answer, err := http.Get(url + path)
		if err != nil {
			t.Fatalf("%v; the command says %s%s", err, &out, &errs)
		}
		b, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s%s: %v, and %q is missing in %.200s", url, path, err, want, b)
		}
	}
	cancel()
	if code := <-ended; code != exitOK {
		t.Errorf("it exits with %d: %s", code, &errs)
	}
}

func TestThePageIsForThisMachineAlone(t *testing.T) {
	if code, _, errs := runs(t, "page", "-listen", ":7900", "127.0.0.1:1"); code == exitOK || !strings.Contains(errs, "127.0.0.1:1") {
		t.Errorf("a node that does not run: %d %s", code, errs)
	}
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Kill()
	if code, _, errs := runs(t, "page", "-listen", "0.0.0.0:0", node.Report().Addr.String()); code != exitUsage {
		t.Errorf("on all interfaces: %d %s", code, errs)
	}
}
