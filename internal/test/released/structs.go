package main

import (
	"fmt"
	"go/types"
	"path"
)

// checkFields reports the unexported fields of a struct that had only exported ones in a release. apidiff takes that for compatible, but
// it breaks conversions, literals without field names, and comparisons with a literal.
func checkFields(name string, before, now types.Type) (problems []error) {
	if len(unexportedFields(before)) > 0 {
		return nil
	}
	for _, field := range unexportedFields(now) {
		if !isReleasedBreak(name, field) {
			problems = append(problems, fmt.Errorf("%s had only exported fields, and now has the field %s", name, field))
		}
	}
	return problems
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

func unexportedFields(t types.Type) (names []string) {
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}
	for i := range s.NumFields() {
		if field := s.Field(i); !field.Exported() {
			names = append(names, field.Name())
		}
	}
	return names
}
