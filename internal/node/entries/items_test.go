package entries

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"
	"time"

	"github.com/nekton-go/nekton/store"
)

// The test reads the constants from the source, so that it also covers a new one.
func TestNoTwoItemsHaveOneType(t *testing.T) {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "items.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	items, err := new(types.Config).Check("entries", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	nameOf := map[string]string{}
	for _, name := range items.Scope().Names() {
		value := items.Scope().Lookup(name).(*types.Const).Val().String()
		other, isTaken := nameOf[value]
		isReleased := other == "ItemForgotten" && name == "ItemRoll"
		if isTaken && !isReleased {
			t.Errorf("%s and %s both have the type %s", other, name, value)
		}
		nameOf[value] = name
	}
}

// Package store is below this one, so it has a constant of its own.
func TestADeltaBeginsWithItsType(t *testing.T) {
	s, err := store.New(store.Config{Self: "a"})
	if err != nil {
		t.Fatal(err)
	}
	s.Begin("a", store.Life{Boot: 1})
	if err := s.Set(time.Unix(1e9, 0), "key", nil); err != nil {
		t.Fatal(err)
	}
	if delta := s.AppendDelta(nil, "a", nil); delta[0] != ItemDelta {
		t.Errorf("the delta is %x", delta)
	}
}
