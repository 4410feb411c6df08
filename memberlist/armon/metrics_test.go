package metrics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	_ "github.com/armon/go-metrics" // the original, whose source the test reads
)

func TestEveryExportedNameOfTheOriginalIsProvided(t *testing.T) {
	original, err := exec.Command("go", "list", "-f", "{{.Dir}}", "github.com/armon/go-metrics").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{".", "prometheus", "datadog", "circonus"} {
		provided := exported(t, dir)
		for name := range exported(t, filepath.Join(strings.TrimSpace(string(original)), dir)) {
			if !provided[name] {
				t.Errorf("%s: %s is missing", dir, name)
			}
		}
	}
}

// exported returns the exported names of the package in a directory.
func exported(t *testing.T, dir string) map[string]bool {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	if len(files) == 0 {
		t.Fatalf("%s has no Go files", dir)
	}
	names := map[string]bool{}
	for _, file := range files {
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for name := range f.Scope.Objects {
			if ast.IsExported(name) && !strings.HasSuffix(file, "_test.go") {
				names[name] = true
			}
		}
	}
	return names
}
