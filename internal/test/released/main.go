// Command released compares the source of a release with this tree, for .ci/released/run. It runs in the root of this tree.
//
//	released types TREE                lists the types of the release that have gained a first unexported field, or a method like String
//	released tests TREE OUT DIR...     writes the release's black-box tests of these packages to OUT
//
// The command tests also writes OUT/overlay.json, with which go test runs those tests in place of today's, and OUT/left-out, which says
// for every other test what it needs that an application cannot use.
package main

import (
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "released:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "types":
		return checkTypes(args[1], ".")
	case len(args) > 3 && args[0] == "tests":
		return writeTests(args[1], ".", args[2], args[3:])
	}
	return errors.New("usage: released types TREE | released tests TREE OUT DIR")
}
