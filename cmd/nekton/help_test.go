package main

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// The help is the only reference of the commands and their flags.
func TestHelpListsAndDescribesEveryCommand(t *testing.T) {
	for _, name := range append(slices.Collect(maps.Keys(commands())), "version") {
		if !strings.Contains(help, "\n  nekton "+name+" ") {
			t.Errorf("nekton help does not list %s", name)
		}
		status, printed, _ := runs(t, "help", name)
		if summary, _, _ := strings.Cut(strings.TrimSpace(printed), "\n\n"); status != exitOK || !strings.HasSuffix(summary, ".") {
			t.Errorf("nekton help %s exits with %d, and prints %q", name, status, printed)
		}
	}
}
