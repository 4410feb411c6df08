package report

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/lab/tables"
)

var rewrite = flag.Bool("rewrite", false, "write the generated lists into the pages")

const catalog = "kinds.go"

func TestGeneratedKindsOfFindings(t *testing.T) {
	var kinds []string
	for name, value := range constantsIn(parseFile(t, catalog)) {
		literal, ok := value.(*ast.BasicLit)
		if !ok {
			t.Fatalf("%s is not a literal", name)
		}
		kind, err := strconv.Unquote(literal.Value)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		kinds = append(kinds, kind)
	}
	slices.Sort(kinds)

	var lines []string
	for _, kind := range kinds {
		lines = append(lines, "- `"+kind+"`")
	}
	if err := tables.Generate("testdata/kinds.md", lines, *rewrite); err != nil {
		t.Error(err)
	}
}

// A literal or a constant of another file would be missing from the manual's list.
func TestEveryKindComesFromTheCatalog(t *testing.T) {
	paths, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]*ast.File{}
	isOtherConstant := map[string]bool{}
	for _, path := range paths {
		if path == catalog || strings.HasSuffix(path, "_test.go") {
			continue
		}
		files[path] = parseFile(t, path)
		for name := range constantsIn(files[path]) {
			isOtherConstant[name] = true
		}
	}

	for path, file := range files {
		for _, value := range valuesOfKindFields(file) {
			if literal, ok := value.(*ast.BasicLit); ok {
				t.Errorf("%s: the kind %s belongs in %s", path, literal.Value, catalog)
			}
			if name, ok := value.(*ast.Ident); ok && isOtherConstant[name.Name] {
				t.Errorf("%s: the kind %s belongs in %s", path, name, catalog)
			}
		}
	}
}

func parseFile(t *testing.T, path string) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// constantsIn returns the value of each constant that has one of its own, by name.
func constantsIn(file *ast.File) map[string]ast.Expr {
	constants := map[string]ast.Expr{}
	for n := range ast.Preorder(file) {
		if decl, ok := n.(*ast.GenDecl); ok && decl.Tok == token.CONST {
			for _, spec := range decl.Specs {
				spec := spec.(*ast.ValueSpec)
				for i, value := range spec.Values {
					constants[spec.Names[i].Name] = value
				}
			}
		}
	}
	return constants
}

// valuesOfKindFields returns what composite literals and assignments store in the fields kind and Kind.
func valuesOfKindFields(file *ast.File) (values []ast.Expr) {
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && strings.EqualFold(key.Name, "kind") {
				values = append(values, n.Value)
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				if field, ok := n.Lhs[i].(*ast.SelectorExpr); ok && strings.EqualFold(field.Sel.Name, "kind") {
					values = append(values, value)
				}
			}
		}
	}
	return values
}
