package main

import (
	"errors"
	"go/token"
	"go/types"
	"maps"
	"slices"
)

// checkTypes fails if a type of a release has changed in a way that breaks programs, and that apidiff does not report.
func checkTypes(release, today string) error {
	before, err := exportedTypes(release)
	if err != nil {
		return err
	}
	now, err := exportedTypes(today)
	if err != nil {
		return err
	}
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if now[name] != nil { // apidiff reports a removed type
			problems = slices.Concat(problems, checkFields(name, before[name], now[name]), checkMethods(name, before[name], now[name]))
		}
	}
	return errors.Join(problems...)
}

// exportedTypes returns the types that applications can name, in all modules of a tree's workspace.
func exportedTypes(tree string) (map[string]types.Type, error) {
	packages, err := list(tree, "work")
	if err != nil {
		return nil, err
	}
	compiled := packages.importer(token.NewFileSet(), nil)
	exported := map[string]types.Type{}
	for importPath, listed := range packages {
		if listed.DepOnly || listed.Name == "main" || len(listed.GoFiles) == 0 || isInternal(importPath) {
			continue
		}
		p, err := compiled.Import(importPath)
		if err != nil {
			return nil, err
		}
		for _, name := range p.Scope().Names() {
			if object, isType := p.Scope().Lookup(name).(*types.TypeName); isType && object.Exported() {
				exported[importPath+"."+name] = object.Type()
			}
		}
	}
	return exported, nil
}
