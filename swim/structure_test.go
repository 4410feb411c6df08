package swim_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The files of the papers and the plumbing are listed by path, and those of an extension by their name in all packages.
func TestDocGivesEveryFileARole(t *testing.T) {
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	parts := regexp.MustCompile(`// # (Reading order|Extensions|Other deviations)`).Split(string(doc), -1)
	names := regexp.MustCompile(`[a-z/]+\.go\b`)
	paths := names.FindAllString(parts[1], -1)
	extensions := names.FindAllString(parts[2], -1)

	own, _ := fs.Glob(os.DirFS("."), "*.go")
	nested, _ := fs.Glob(os.DirFS("."), "*/*.go")
	missing := slices.Concat(paths, extensions)
	for _, file := range append(own, nested...) {
		switch name := path.Base(file); {
		case name == "doc.go", name == "deprecated.go", strings.HasSuffix(name, "_test.go"):
		case slices.Contains(extensions, name):
			file = name
		case !slices.Contains(paths, file):
			t.Errorf("doc.go does not list %s", file)
		}
		missing = slices.DeleteFunc(missing, func(listed string) bool { return listed == file })
	}
	if len(missing) > 0 {
		t.Errorf("doc.go lists %v, which do not exist", missing)
	}
}
