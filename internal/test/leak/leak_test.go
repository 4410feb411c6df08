package leak

import (
	"strings"
	"testing"
)

func TestAGoroutineIsFoundUntilItEnds(t *testing.T) {
	end := make(chan struct{})
	started := make(chan struct{})
	go func() { close(started); <-end }()
	<-started
	if left := others(); !strings.Contains(left, "TestAGoroutineIsFoundUntilItEnds") {
		t.Errorf("found %q", left)
	}
	close(end)
	if left := Left(); left != "" {
		t.Errorf("after its end there is still\n%s", left)
	}
}
