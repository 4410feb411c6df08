package chaos

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Every guarantee in docs/reference/guarantees.md and docs/internals/rare-cases.md is a list item that ends with comments. They name checks
// which exist, and every invariant is among them.
func TestEveryGuaranteeNamesItsCheck(t *testing.T) {
	var items []string
	for _, name := range []string{"reference/guarantees.md", "internals/rare-cases.md"} {
		page, err := os.ReadFile("../../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		items = append(items, guarantees(string(page))...)
	}
	checks := testNames(t, "../../..")
	var named []string
	for _, name := range invariants() {
		checks = append(checks, name.guarantee())
	}
	for _, item := range items {
		guarantee, _, _ := strings.Cut(item, "<!--")
		var names []string
		for _, comment := range regexp.MustCompile(`<!--(.*)-->`).FindAllStringSubmatch(item, -1) {
			names = append(names, strings.Fields(comment[1])...)
		}
		if len(names) == 0 {
			t.Errorf("this guarantee names no check: %s", guarantee)
		}
		for _, name := range names {
			if !slices.Contains(checks, name) {
				t.Errorf("there is no check %q for this guarantee: %s", name, guarantee)
			}
		}
		named = append(named, names...)
	}
	for _, name := range invariants() {
		if !slices.Contains(named, name.guarantee()) {
			t.Errorf("no guarantee names the invariant %s", name)
		}
	}
}

// guarantees returns the list items of each section, up to what is not guaranteed.
func guarantees(page string) (items []string) {
	for section := range strings.SplitSeq(page, "\n#") {
		section, _, _ = strings.Cut(section, "\nNot guaranteed:")
		items = append(items, strings.Split(section, "\n- ")[1:]...)
	}
	return items
}

func testNames(t *testing.T, root string) (names []string) {
	declaration := regexp.MustCompile(`\nfunc (Test\w+)\(`)
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		code, err := os.ReadFile(path)
		for _, match := range declaration.FindAllSubmatch(code, -1) {
			names = append(names, string(match[1]))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
