package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
)

// A source is the text of a file. Its edits keep the line numbers, so a failure points into the release's own file.
type source struct {
	file *token.File
	text []byte
}

func readSource(file *token.File) (source, error) {
	text, err := os.ReadFile(file.Name())
	return source{file, text}, err
}

func (s source) name() string { return filepath.Base(s.file.Name()) }

func (s source) erase(code ast.Node) {
	for i := s.file.Offset(code.Pos()); i < s.file.Offset(code.End()); i++ {
		if s.text[i] != '\n' {
			s.text[i] = ' '
		}
	}
}

// withHeader returns the text with a header in place of the package clause.
func (s source) withHeader(file *ast.File, header string) string {
	return string(s.text[:s.file.Offset(file.Package)]) + header + string(s.text[s.file.Offset(file.Name.End()):])
}

// declarations returns the functions, methods, types, variables and groups of constants of a file.
func declarations(file *ast.File) (all []ast.Node) {
	for _, d := range file.Decls {
		if group, ok := d.(*ast.GenDecl); !ok || group.Tok != token.IMPORT {
			all = append(all, erasableParts(d)...)
		}
	}
	return all
}

func imports(file *ast.File) (all []ast.Node) {
	for _, d := range file.Decls {
		if group, ok := d.(*ast.GenDecl); ok && group.Tok == token.IMPORT {
			all = append(all, erasableParts(d)...)
		}
	}
	return all
}

// erasableParts splits a group in parentheses. Constants stay together, because of iota.
func erasableParts(d ast.Decl) (parts []ast.Node) {
	group, ok := d.(*ast.GenDecl)
	if !ok || !group.Lparen.IsValid() || group.Tok == token.CONST {
		return []ast.Node{d}
	}
	for _, spec := range group.Specs {
		parts = append(parts, spec)
	}
	return parts
}

func declares(code ast.Node, object types.Object) bool {
	return code.Pos() <= object.Pos() && object.Pos() < code.End()
}
