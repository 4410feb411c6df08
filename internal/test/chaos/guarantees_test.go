//go:build go1.25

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

// Every row of docs/reference/guarantees.md names a check that exists, and every invariant is named there.
func TestEveryGuaranteeNamesItsCheck(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	checks := testNames(t, "../../..")
	for _, name := range invariants() {
		checks = append(checks, name.guarantee())
		if !strings.Contains(string(page), "`"+name.guarantee()+"`") {
			t.Errorf("no guarantee names the invariant %s", name)
		}
	}
	for line := range strings.Lines(string(page)) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || strings.Contains(line, "checked by") || strings.HasPrefix(line, "| ---") {
			continue
		}
		for name := range strings.SplitSeq(cells[3], ",") {
			if name = strings.Trim(name, " `"); !slices.Contains(checks, name) {
				t.Errorf("there is no check %q for the guarantee%s", name, cells[1])
			}
		}
	}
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
