package lint

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"testing"
)

func TestPurePackagesReadNoClockAndStartNothing(t *testing.T) {
	all := packages(t)
	for _, dir := range pure {
		if len(all[dir]) == 0 {
			t.Errorf("the pure package %s does not exist", dir)
		}
		for _, name := range all[dir] {
			for _, found := range impurities(parse(t, name)) {
				t.Errorf("%s is in a pure package, and %s", name, found)
			}
		}
	}
}

// Package-level variables are errors and tables. No code assigns to them, and no code runs when a package is imported. CONTRIBUTING.md
// names the one exception. The test does not see a write through a method or a pointer.
func TestNothingIsGlobal(t *testing.T) {
	for dir, names := range packages(t) {
		var files []*ast.File
		for _, name := range names {
			files = append(files, parse(t, name))
		}
		for _, found := range globalState(files) {
			t.Errorf("package %q %s", dir, found)
		}
	}
}

func TestTheGuardsNoticeWhatTheyName(t *testing.T) {
	for _, test := range []struct{ source, want string }{
		{`func f() { go f() }`, "starts a goroutine"},
		{`import "time"; var left = time.Until`, "uses time.Until"},
		{`import "math/rand/v2"; func f() int { return rand.IntN(9) }`, "uses rand.IntN"},
		{`import "os"`, "imports os"},
		{`import clock "time"`, "renames time"},
		{`func init() {}`, "has an init"},
		{`var last error`, "has the shared state last"},
		{`var cache = new(sync.Map)`, "has the shared state cache"},
		{`var calls = 0; func f() { calls++ }`, "assigns to its variable calls"},
		{`var seen = map[int]T{}; func f() { seen[1].x = 2 }`, "assigns to its variable seen"},
		{`import "math/rand/v2"; var table = []int{1}; func f(r *rand.Rand, table []int) { table[0] = r.IntN(9) }`, ""},
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; "+test.source, 0)
		if err != nil {
			t.Fatal(err)
		}
		found := append(impurities(file), globalState([]*ast.File{file})...)
		if fmt.Sprint(found) != "["+test.want+"]" {
			t.Errorf("%s: found %q, want %q", test.source, found, test.want)
		}
	}
}

var (
	impurePackages = []string{"crypto/rand", "log", "log/slog", "math/rand", "net", "os", "sync", "sync/atomic"}
	clockFunction  = regexp.MustCompile(`^time\.(After|AfterFunc|NewTicker|NewTimer|Now|Since|Sleep|Tick|Until)$`)
	globalRandom   = regexp.MustCompile(`^rand\.(N$|Exp|Float|Int|Norm|Perm|Shuffle|Uint)`)
	sharedType     = regexp.MustCompile(`\b(sync|atomic)\.`)
)

// impurities returns what a file does that a pure package must not do.
func impurities(file *ast.File) (found []string) {
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.ImportSpec:
			path, _ := strconv.Unquote(node.Path.Value)
			if slices.Contains(impurePackages, path) {
				found = append(found, "imports "+path)
			}
			// Another name would hide the calls from the patterns below.
			if node.Name != nil && (path == "time" || path == "math/rand/v2") {
				found = append(found, "renames "+path)
			}
		case *ast.GoStmt:
			found = append(found, "starts a goroutine")
		case *ast.SelectorExpr:
			if used := types.ExprString(node); clockFunction.MatchString(used) || globalRandom.MatchString(used) {
				found = append(found, "uses "+used)
			}
		}
	}
	return found
}

// globalState returns the ways in which the files of a package keep state at the top level.
func globalState(files []*ast.File) (found []string) {
	globals := variablesOf(files)
	for name, spec := range globals {
		if isMutable(spec) && name != "fieldTables" {
			found = append(found, "has the shared state "+name)
		}
	}

	for _, file := range files {
		for node := range ast.Preorder(file) {
			var targets []ast.Expr
			switch node := node.(type) {
			case *ast.FuncDecl:
				if node.Recv == nil && node.Name.Name == "init" {
					found = append(found, "has an init")
				}
			case *ast.AssignStmt:
				targets = node.Lhs
			case *ast.IncDecStmt:
				targets = []ast.Expr{node.X}
			}
			for _, target := range targets {
				// The parser leaves Obj nil for a name that another file declares.
				if id := baseOf(target); id != nil && globals[id.Name] != nil && (id.Obj == nil || id.Obj.Decl == globals[id.Name]) {
					found = append(found, "assigns to its variable "+id.Name)
				}
			}
		}
	}
	return found
}

// variablesOf returns the declarations of a package's variables, by name.
func variablesOf(files []*ast.File) map[string]*ast.ValueSpec {
	globals := map[string]*ast.ValueSpec{}
	for _, file := range files {
		for _, decl := range file.Decls {
			group, ok := decl.(*ast.GenDecl)
			if !ok || group.Tok != token.VAR {
				continue
			}
			for _, spec := range group.Specs {
				spec := spec.(*ast.ValueSpec)
				for _, id := range spec.Names {
					globals[id.Name] = spec
				}
			}
		}
	}
	delete(globals, "_")
	return globals
}

// isMutable reports whether a variable is made to be changed: it has no initial value, or has a type for concurrent use.
func isMutable(spec *ast.ValueSpec) bool {
	if len(spec.Values) == 0 {
		return types.ExprString(spec.Type) != "embed.FS"
	}
	return slices.ContainsFunc(spec.Values, func(value ast.Expr) bool { return sharedType.MatchString(types.ExprString(value)) })
}

// baseOf returns the variable of an expression such as v.field[i], or nil.
func baseOf(e ast.Expr) *ast.Ident {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		return baseOf(e.X)
	case *ast.IndexExpr:
		return baseOf(e.X)
	case *ast.StarExpr:
		return baseOf(e.X)
	}
	id, _ := e.(*ast.Ident)
	return id
}
