package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Every Go block of the README and the guides occurs, apart from indentation, in a file that go test compiles.
func TestTheCodeOfTheGuidesIsCompiled(t *testing.T) {
	files, err := filepath.Glob("../*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	sites, err := filepath.Glob("../../metrics/examples/sites/*.go")
	if err != nil {
		t.Fatal(err)
	}
	var code strings.Builder
	for _, file := range append(files, sites...) {
		code.WriteString(unindented(t, file))
	}
	goBlock := regexp.MustCompile("(?s)\n```go(\n.*?\n)```")
	for _, page := range []string{
		"README.md", "docs/getting-started.md", "docs/sharding.md", "docs/leader-election.md", "docs/messaging.md",
		"docs/testing-applications.md", "docs/operations.md", "docs/gossip.md",
	} {
		blocks := goBlock.FindAllStringSubmatch(unindented(t, "../../"+page), -1)
		if len(blocks) == 0 {
			t.Errorf("%s has no Go block", page)
		}
		for _, block := range blocks {
			if !strings.Contains(code.String(), block[1]) {
				t.Errorf("%s has a Go block that is in no file of examples/:%s", page, block[1])
			}
		}
	}
}

func unindented(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?m)^[ \t]+|\r`).ReplaceAllString(string(text), "")
}
