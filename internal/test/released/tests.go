package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// An output collects the files that replace today's tests.
type output struct {
	dir     string
	overlay map[string]string // by the path in today's tree: the file that takes its place, or "" for none
	leftOut []string
}

// writeTests writes the black-box tests of some directories of a release to the directory out.
func writeTests(release, today, out string, dirs []string) error {
	o := &output{dir: out, overlay: map[string]string{}}
	for _, dir := range dirs {
		if err := o.addDirectory(release, today, dir); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": o.overlay})
	if err != nil {
		return err
	}
	slices.Sort(o.leftOut)
	return errors.Join(
		os.WriteFile(filepath.Join(out, "overlay.json"), overlay, 0o600),
		os.WriteFile(filepath.Join(out, "left-out"), []byte(strings.Join(o.leftOut, "")), 0o600),
	)
}

func (o *output) addDirectory(release, today, dir string) error {
	packages, err := list(release, "-test", "./"+dir)
	if err != nil {
		return err
	}
	target, err := filepath.Abs(filepath.Join(today, dir))
	if err != nil {
		return err
	}
	hooks, err := functionsIn(filepath.Join(target, hooksFile))
	if err != nil {
		return err
	}
	current, _ := filepath.Glob(filepath.Join(target, "*_test.go"))
	for _, file := range current {
		if filepath.Base(file) != hooksFile {
			o.overlay[file] = ""
		}
	}
	for path, p := range packages {
		if p.DepOnly || !strings.HasSuffix(path, ".test]") {
			continue
		}
		s, err := loadSuite(packages, p, hooks)
		if err != nil {
			return err
		}
		if err := o.addSuite(s, target, hooks); err != nil {
			return err
		}
	}
	return nil
}

// functionsIn returns the names of the functions and methods of a file, which need not exist.
func functionsIn(path string) (map[string]bool, error) {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			names[f.Name.Name] = true
		}
	}
	return names, nil
}

// addSuite moves the black-box part of a suite to the external test package, where today's private names are out of its reach.
func (o *output) addSuite(s *suite, target string, hooks map[string]bool) error {
	clause := "package " + strings.TrimSuffix(s.subject.Name(), "_test") + "_test"
	constants := map[string]*types.Const{}
	for _, file := range s.files {
		text, err := readSource(s.positions.File(file.Pos()))
		if err != nil {
			return err
		}
		header := clause
		for _, object := range o.eraseWhiteBox(s, file, text, hooks) {
			switch {
			case !s.isUnderTest(object):
			case object.Exported():
				header = fmt.Sprintf("%s; import . %q", clause, s.subject.Path())
			default:
				constants[object.Name()] = object.(*types.Const)
			}
		}
		if err := o.add(target, text.name(), text.withHeader(file, header)); err != nil {
			return err
		}
	}
	if len(constants) == 0 {
		return nil
	}
	return o.add(target, "released_constants_test.go", declareConstants(clause, constants))
}

// eraseWhiteBox erases the white-box declarations from the text of a file, and their imports. It returns what the rest uses.
func (o *output) eraseWhiteBox(s *suite, file *ast.File, text source, hooks map[string]bool) (used []types.Object) {
	for _, d := range declarations(file) {
		function := ""
		if f, ok := d.(*ast.FuncDecl); ok {
			function = f.Name.Name
		}
		private, isWhiteBox := s.whiteBox[d]
		if isWhiteBox && strings.HasPrefix(function, "Test") {
			o.leftOut = append(o.leftOut, fmt.Sprintf("%s %s: %s needs %s\n", s.subject.Name(), text.name(), function, private))
		}
		if isWhiteBox || function == "TestMain" && hooks[function] { // a test binary has only one
			text.erase(d)
		} else {
			used = append(used, s.uses(d)...)
		}
	}
	for _, d := range imports(file) {
		if !slices.ContainsFunc(used, func(object types.Object) bool { return declares(d, object) }) {
			text.erase(d)
		}
	}
	return used
}

// isUnderTest reports whether a test inside its package names an object of that package's own files.
func (s *suite) isUnderTest(object types.Object) bool {
	file := filepath.Base(s.positions.Position(object.Pos()).Filename)
	return object.Pkg() == s.subject && isPackageLevel(object) && (file == hooksFile || !strings.HasSuffix(file, "_test.go"))
}

func declareConstants(clause string, constants map[string]*types.Const) string {
	text := clause + "\n\nimport \"time\"\n\nvar _ time.Duration\n"
	for _, name := range slices.Sorted(maps.Keys(constants)) {
		kind := constants[name].Type().String()
		if strings.HasPrefix(kind, "untyped") {
			kind = ""
		}
		text += fmt.Sprintf("const %s %s = %s\n", name, kind, constants[name].Val().ExactString())
	}
	return text
}

// add makes text the content of a file in the directory target.
func (o *output) add(target, name, text string) error {
	file, err := os.CreateTemp(o.dir, "*-"+name)
	if err != nil {
		return err
	}
	o.overlay[filepath.Join(target, name)] = file.Name()
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
