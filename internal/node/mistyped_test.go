package node_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/nekton-go/nekton/internal/node"
)

func TestBadlySplitVotersAreFoundOnEveryNode(t *testing.T) {
	for text, isMistyped := range map[string]bool{
		"a, b,c": true, "a ,b,c": true, "a,b,c\n": true, "a,b,c\r": true, "a\nb": true, "a,b,\u00a0c": true, "\ufeffa,b,c": true, "a,b,c, ": true,
		"a b c": true, "a;b;c": true, "[a,b,c]": true, `"a","b","c"`: true,
		"a,b,c": false, "a,b,c,": false, "": false, "db 1,db 2,db 3": false, "db 1": false, "[::1]:7001,[::1]:7002": false, "a,a 2": false,
	} {
		for _, self := range []string{"a", "worker"} {
			if err := node.CheckMistyped(strings.Split(text, ","), self); errors.Is(err, node.ErrMistypedVoters) != isMistyped {
				t.Errorf("%q on %s: %v", text, self, err)
			}
		}
	}
	if node.CheckMistyped([]string{"a b", "c"}, "b") == nil || node.CheckMistyped([]string{"x y z"}, "x y z") != nil {
		t.Error("the node's own name is not taken into account")
	}
}
