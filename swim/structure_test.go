package swim_test

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fillCaches are the functions that write only to a cache, and so count as pure.
var fillCaches = []string{"latestArrivalAt", "expectedConfirmations", "cachedTimer"}

const module = "github.com/nekton-go/nekton/"

// source is the type-checked code of swim and its subpackages, with the roles that doc.go gives to its files.
type source struct {
	*types.Info
	fset     *token.FileSet
	std      types.Importer
	packages map[string]*types.Package
	files    map[string]*ast.File // by path within swim
	funcs    map[types.Object]*ast.FuncDecl

	papers, plumbing []string // paths
	extensions       []string // file names
}

func load(t *testing.T) *source {
	s := &source{
		Info: &types.Info{
			Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Types: map[ast.Expr]types.TypeAndValue{},
		},
		fset: token.NewFileSet(), packages: map[string]*types.Package{}, files: map[string]*ast.File{},
		funcs: map[types.Object]*ast.FuncDecl{},
	}
	exports, err := exec.Command("go", "list", "-deps", "-export", "-f", "{{.ImportPath}}={{.Export}}", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	s.std = importer.ForCompiler(s.fset, "gc", func(path string) (io.ReadCloser, error) {
		_, rest, _ := strings.Cut("\n"+string(exports), "\n"+path+"=")
		file, _, _ := strings.Cut(rest, "\n")
		return os.Open(file)
	})
	_, err = s.Import(module + "swim")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	parts := regexp.MustCompile(`// (# Reading order|Types and plumbing|# Extensions|# Other deviations)`).Split(string(doc), -1)
	names := regexp.MustCompile(`[a-z/]+\.go\b`)
	s.papers, s.plumbing = names.FindAllString(parts[1], -1), names.FindAllString(parts[2], -1)
	s.extensions = names.FindAllString(parts[3], -1)
	return s
}

// Import is part of [types.Importer].
func (s *source) Import(path string) (*types.Package, error) {
	dir, own := strings.CutPrefix(path, module)
	if !own {
		return s.std.Import(path)
	}
	if s.packages[path] != nil {
		return s.packages[path], nil
	}
	names, err := filepath.Glob(filepath.Join("..", dir, "*.go"))
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		f, err := parser.ParseFile(s.fset, name, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
		if rel, ok := strings.CutPrefix(filepath.ToSlash(name), "../swim/"); ok {
			s.files[rel] = f
		}
	}
	s.packages[path], err = (&types.Config{Importer: s}).Check(path, s.fset, files, s.Info)
	for _, f := range files {
		for _, d := range f.Decls {
			if d, ok := d.(*ast.FuncDecl); ok {
				s.funcs[s.Defs[d.Name]] = d
			}
		}
	}
	return s.packages[path], err
}

// object returns what an expression names. For a member of a generic type, that is the declaration.
func (s *source) object(e ast.Expr) types.Object {
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	id, _ := e.(*ast.Ident)
	switch o := s.Uses[id].(type) {
	case *types.Func:
		return o.Origin()
	case *types.Var:
		return o.Origin()
	default:
		return o
	}
}

// writes reports whether code changes anything but its local variables, itself or through the functions that it calls.
func (s *source) writes(code ast.Node, seen map[types.Object]bool) (found bool) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			found = found || slices.ContainsFunc(n.Lhs, s.isShared)
		case *ast.IncDecStmt:
			found = found || s.isShared(n.X)
		case *ast.CallExpr:
			callee := s.object(n.Fun)
			if callee == nil || seen[callee] || slices.Contains(fillCaches, callee.Name()) {
				break
			}
			seen[callee] = true
			found = found || callee.Name() == "delete" || callee.Name() == "clear" || s.funcs[callee] != nil && s.writes(s.funcs[callee], seen)
		}
		return !found
	})
	return found
}

// isShared reports whether an assignment to an expression goes through a pointer.
func (s *source) isShared(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.StarExpr:
		return true
	case *ast.IndexExpr:
		return s.isShared(e.X)
	case *ast.SelectorExpr:
		_, pointer := s.TypeOf(e.X).Underlying().(*types.Pointer)
		return pointer || s.isShared(e.X)
	}
	return false
}

func TestStructure(t *testing.T) {
	s := load(t)

	t.Run("doc.go gives every file a role", func(t *testing.T) {
		missing := slices.Concat(s.papers, s.plumbing, s.extensions)
		for path := range s.files {
			name := filepath.Base(path)
			if slices.Contains(s.extensions, name) {
				path = name
			} else if !slices.Contains(s.papers, path) && !slices.Contains(s.plumbing, path) && name != "doc.go" && name != "deprecated.go" {
				t.Errorf("doc.go does not list %s", path)
			}
			missing = slices.DeleteFunc(missing, func(listed string) bool { return listed == path })
		}
		if len(missing) > 0 {
			t.Errorf("doc.go lists %v, which do not exist", missing)
		}
	})

	t.Run("the head of an if or a switch changes no state", func(t *testing.T) {
		for _, f := range s.files {
			ast.Inspect(f, func(n ast.Node) bool {
				var head []ast.Node
				switch n := n.(type) {
				case *ast.IfStmt:
					head = []ast.Node{n.Init, n.Cond}
				case *ast.SwitchStmt:
					head = []ast.Node{n.Init, n.Tag}
				case *ast.CaseClause:
					for _, e := range n.List {
						head = append(head, e)
					}
				}
				for _, part := range slices.DeleteFunc(head, func(part ast.Node) bool { return part == nil }) {
					_, statement := part.(ast.Stmt)
					assignment, _ := part.(*ast.AssignStmt)
					declares := assignment != nil && assignment.Tok == token.DEFINE
					if statement && !declares || s.writes(part, map[types.Object]bool{}) {
						t.Errorf("%s: move the state change to a line of its own", s.fset.Position(part.Pos()))
					}
				}
				return true
			})
		}
	})
}
