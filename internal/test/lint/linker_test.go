package lint

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// One lookup of a method by index, or by a name that is not a constant, makes the linker keep every exported method of the application.
// That adds more than a megabyte to the smallest one.
func TestTheLinkerMayDropUnusedMethods(t *testing.T) {
	if testing.Short() {
		t.Skip("links programs")
	}
	for _, program := range []string{"./examples/hello", "./examples/shards", "./examples/gossip"} {
		build := exec.Command("go", "-C", root, "build", "-ldflags=-dumpdep", "-o", os.DevNull, program)
		dependencies, err := build.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", program, err, dependencies)
		}
		for line := range strings.SplitSeq(string(dependencies), "\n") {
			if strings.HasSuffix(line, "<ReflectMethod>") {
				t.Errorf("%s keeps all methods: %s", program, line)
				break
			}
		}
	}
}
