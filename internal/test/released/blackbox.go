package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
)

// hooksFile is the test file in which a package exports what its black-box tests need beyond the API, such as a network in memory.
// Today's file takes the place of the release's, so the private code behind it may change.
const hooksFile = "export_test.go"

// A suite is the test files of one package of a release: those inside the package under test, or those of its external test package.
type suite struct {
	positions *token.FileSet
	subject   *types.Package
	info      *types.Info
	files     []*ast.File // without hooksFile

	// whiteBox has the declarations that use something private, directly or through a helper, and says what that is.
	whiteBox map[ast.Node]string
}

// loadSuite type-checks the test files of a package, and sorts their declarations. hooks are the names in today's hooksFile.
func loadSuite(packages listing, p listedPackage, hooks map[string]bool) (*suite, error) {
	s := &suite{positions: token.NewFileSet(), whiteBox: map[ast.Node]string{}}
	s.info = &types.Info{Uses: map[*ast.Ident]types.Object{}}
	var all []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(s.positions, filepath.Join(p.Dir, name), nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		all = append(all, file)
		if strings.HasSuffix(name, "_test.go") && name != hooksFile {
			s.files = append(s.files, file)
		}
	}
	path, _, _ := strings.Cut(p.ImportPath, " ")
	config := types.Config{Importer: packages.importer(s.positions, p.ImportMap)}
	var err error
	if s.subject, err = config.Check(path, s.positions, all, s.info); err != nil {
		return nil, fmt.Errorf("checking %s: %w", p.ImportPath, err)
	}
	s.findWhiteBox(hooks)
	return s, nil
}

func (s *suite) findWhiteBox(hooks map[string]bool) {
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, file := range s.files {
			for _, d := range declarations(file) {
				if _, isKnown := s.whiteBox[d]; isKnown {
					continue
				}
				for _, object := range s.uses(d) {
					if private := s.privatePart(object, hooks); private != "" {
						s.whiteBox[d], hasGrown = private, true
						break
					}
				}
			}
		}
	}
}

// uses returns the objects that a piece of code refers to.
func (s *suite) uses(code ast.Node) (objects []types.Object) {
	ast.Inspect(code, func(n ast.Node) bool {
		if name, ok := n.(*ast.Ident); ok && s.info.Uses[name] != nil {
			objects = append(objects, s.info.Uses[name])
		}
		return true
	})
	return objects
}

// privatePart returns the private name that an object is or depends on, or "" if a black-box test may use it.
func (s *suite) privatePart(object types.Object, hooks map[string]bool) string {
	if object.Pkg() == nil {
		return ""
	}
	file := filepath.Base(s.positions.Position(object.Pos()).Filename)
	switch {
	case file == hooksFile && hooks[object.Name()]:
		return ""
	case file == hooksFile:
		return object.Name()
	case object.Pkg() != s.subject:
		if path := object.Pkg().Path(); isInternal(path) && isPackageLevel(object) && !isTestHelper(path) {
			return object.Pkg().Name() + "." + object.Name()
		}
		return ""
	case strings.HasSuffix(file, "_test.go"):
		for d, private := range s.whiteBox {
			if declares(d, object) {
				return private
			}
		}
		return ""
	case object.Exported() || isPlainConstant(object):
		return ""
	}
	return object.Name()
}

// isTestHelper reports whether an internal package only serves tests, and shows nothing of the library.
func isTestHelper(path string) bool {
	isPath := func(suffix string) bool { return strings.HasSuffix(path, suffix) }
	return slices.ContainsFunc([]string{"/leak", "/testkit", "/heartbeat", "/worlds"}, isPath)
}

func isPackageLevel(object types.Object) bool { return object.Parent() == object.Pkg().Scope() }

// isPlainConstant reports whether an object is a constant integer, string or duration. A test may use the value that it had in its
// release, as an application does that has read it in the documentation.
func isPlainConstant(object types.Object) bool {
	_, isConstant := object.(*types.Const)
	if basic, ok := object.Type().(*types.Basic); ok {
		return isConstant && basic.Info()&(types.IsInteger|types.IsString) != 0
	}
	return isConstant && object.Type().String() == "time.Duration"
}
