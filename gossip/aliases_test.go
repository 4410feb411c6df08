package gossip_test

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Module gossip/replace has all of package types, and the three names of the original's package gossip.
func TestTheReplacementHasEveryAlias(t *testing.T) {
	if _, err := os.Stat("replace"); errors.Is(err, fs.ErrNotExist) {
		t.Skip("a downloaded module lacks its nested modules")
	}
	aliases := declarations(t, "replace/types")
	for name := range declarations(t, "../types") {
		if want := "= types." + name; aliases[name] != want {
			t.Errorf("replace/types lacks %s %s", name, want)
		}
	}
	aliases = declarations(t, "replace")
	for name, want := range map[string]string{"GossipStore": "= gossip.GossipStore", "Gossiper": "= gossip.Gossiper", "New": "func"} {
		if aliases[name] != want {
			t.Errorf("replace lacks %s %s", name, want)
		}
	}
}

// declarations returns the exported names of a package. An alias or a constant has "= " and its right-hand side, and a function "func".
func declarations(t *testing.T, dir string) map[string]string {
	names := map[string]string{}
	visit := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				names[n.Name.Name] = "func"
			}
			return false
		case *ast.TypeSpec:
			names[n.Name.Name] = ""
			if n.Assign.IsValid() {
				names[n.Name.Name] = "= " + types.ExprString(n.Type)
			}
		case *ast.ValueSpec:
			for i, name := range n.Names {
				names[name.Name] = ""
				if i < len(n.Values) {
					names[name.Name] = "= " + types.ExprString(n.Values[i])
				}
			}
		}
		return true
	}
	paths, _ := filepath.Glob(dir + "/*.go") // the pattern is valid
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.FileExports(file)
		ast.Inspect(file, visit)
	}
	if len(names) == 0 {
		t.Fatalf("%s exports nothing", dir)
	}
	return names
}
