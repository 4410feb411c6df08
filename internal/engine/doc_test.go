package engine_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestDocListsEveryFile(t *testing.T) {
	t.Run("engine", func(t *testing.T) { checkFileList(t, os.DirFS(".")) })
	t.Run("rpc", func(t *testing.T) { checkFileList(t, os.DirFS("rpc")) })
}

func checkFileList(t *testing.T, dir fs.FS) {
	doc, err := fs.ReadFile(dir, "doc.go")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, row := range regexp.MustCompile(`(?m)^//\t(\w+\.go) `).FindAllStringSubmatch(string(doc), -1) {
		listed = append(listed, row[1])
	}

	files, _ := fs.Glob(dir, "*.go") // the pattern is valid
	for _, file := range files {
		if file != "doc.go" && !strings.HasSuffix(file, "_test.go") && !slices.Contains(listed, file) {
			t.Errorf("doc.go does not list %s", file)
		}
	}
	for _, file := range listed {
		if !slices.Contains(files, file) {
			t.Errorf("doc.go lists %s, which does not exist", file)
		}
	}
}
