package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// A listedPackage is what go list says of a package.
type listedPackage struct {
	ImportPath string // of a package that is compiled for a test: "p [q.test]"
	Name       string
	Dir        string
	Export     string // the file with its compiled types
	GoFiles    []string
	ImportMap  map[string]string
	DepOnly    bool
}

// A listing has the packages of a tree and their dependencies, by ImportPath.
type listing map[string]listedPackage

// list compiles the packages that the arguments of go list select in a tree.
func list(tree string, args ...string) (listing, error) {
	command := exec.Command("go", append([]string{"list", "-json", "-deps", "-export"}, args...)...)
	command.Dir, command.Stderr = tree, os.Stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the packages of %s: %w", tree, err)
	}
	all := listing{}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var p listedPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		all[p.ImportPath] = p
	}
	return all, nil
}

// importer returns the compiled packages. It finds the variants for a test through that test's ImportMap.
func (l listing) importer(files *token.FileSet, importMap map[string]string) types.Importer {
	return importer.ForCompiler(files, "gc", func(path string) (io.ReadCloser, error) {
		if variant, ok := importMap[path]; ok {
			path = variant
		}
		return os.Open(l[path].Export)
	})
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }
