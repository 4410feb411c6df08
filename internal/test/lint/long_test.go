package lint

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The script .ci/long searches the test files for the variable, so it would miss a package that leaves it to a shared helper.
func TestOnlyTestFilesAskForLongForms(t *testing.T) {
	variable := []byte(`"NEKTON` + `_LONG"`) // The name is split so that the search does not find this file.
	err := filepath.WalkDir(root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		text, err := os.ReadFile(name)
		if bytes.Contains(text, variable) {
			t.Errorf("%s reads %s: do that in a test file of each package that has a long form", name, variable)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
