package sim

import (
	"flag"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// The traces are for readers. When one changes, look at it, and keep the new one:
//
//	go test ./sim -run Stories -rewrite
var rewrite = flag.Bool("rewrite", false, "write what happened into the stories that have a trace")

// play lets every story happen.
func play(t *testing.T, then func(t *testing.T, file, story, came string)) {
	files, err := fs.Glob(Stories, "stories/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no stories", err)
	}
	for _, file := range files {
		t.Run(strings.TrimPrefix(file, "stories/"), func(t *testing.T) {
			t.Parallel()
			story, err := fs.ReadFile(Stories, file)
			if err != nil {
				t.Fatal(err)
			}
			var came strings.Builder
			if err := New(LAN()).Play(string(story), &came); err != nil {
				t.Fatalf("%v\n%s", err, &came)
			}
			then(t, file, string(story), came.String())
		})
	}
}

func TestStoriesEndAsTheySay(t *testing.T) {
	skipIfShort(t)
	play(t, func(t *testing.T, file, story, came string) {
		t.Run("trace", func(t *testing.T) {
			switch {
			case came == story:
			case *rewrite:
				if err := os.WriteFile(file, []byte(came), 0o644); err != nil {
					t.Fatal(err)
				}
			default:
				t.Errorf("it is another one; -rewrite keeps it:\n%s", came)
			}
		})
	})
}
