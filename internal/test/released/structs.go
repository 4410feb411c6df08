package main

import (
	"errors"
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
)

// checkStructs fails if a struct that had only exported fields in a release has an unexported one today. apidiff takes that for
// compatible, but it breaks conversions, literals without field names, and comparisons with a literal.
func checkStructs(release, today string) error {
	before, err := unexportedFields(release)
	if err != nil {
		return err
	}
	now, err := unexportedFields(today)
	if err != nil {
		return err
	}
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if len(before[name]) > 0 {
			continue
		}
		for _, field := range now[name] {
			if !isReleasedBreak(name, field) {
				problems = append(problems, fmt.Errorf("%s had only exported fields, and now has the field %s", name, field))
			}
		}
	}
	return errors.Join(problems...)
}

// isReleasedBreak reports whether a field has to stay although it broke earlier programs, because a later release needs it.
func isReleasedBreak(name, field string) bool {
	switch path.Base(name) + "." + field {
	case "nekton.Message.ctx": // for Message.Context
		return true
	case "nekton.AnswerError.noHandler": // for errors.Is with ErrNoHandler
		return true
	}
	return false
}

// unexportedFields returns the unexported fields of each struct that applications can name, in all modules of a tree's workspace.
func unexportedFields(tree string) (map[string][]string, error) {
	packages, err := list(tree, "work")
	if err != nil {
		return nil, err
	}
	compiled := packages.importer(token.NewFileSet(), nil)
	fields := map[string][]string{}
	for importPath, listed := range packages {
		if listed.DepOnly || listed.Name == "main" || len(listed.GoFiles) == 0 || isInternal(importPath) {
			continue
		}
		p, err := compiled.Import(importPath)
		if err != nil {
			return nil, err
		}
		for _, name := range p.Scope().Names() {
			object := p.Scope().Lookup(name)
			_, isType := object.(*types.TypeName)
			if s, isStruct := object.Type().Underlying().(*types.Struct); isType && isStruct && object.Exported() {
				fields[importPath+"."+name] = unexportedFieldsOf(s)
			}
		}
	}
	return fields, nil
}

func unexportedFieldsOf(s *types.Struct) (names []string) {
	for i := range s.NumFields() {
		if field := s.Field(i); !field.Exported() {
			names = append(names, field.Name())
		}
	}
	return names
}
