package codec

import (
	"bytes"
	"strings"
	"testing"
)

func TestNestingIsAllowedUpToItsLimit(t *testing.T) {
	for _, level := range []string{"\x91", "\x81\xa1k"} {
		for depth, want := range map[int]bool{maxDepth: true, maxDepth + 1: false} {
			if _, err := sanitize([]byte(strings.Repeat(level, depth) + "\x01")); (err == nil) != want {
				t.Errorf("%d levels of %q: %v", depth, level, err)
			}
		}
	}
}

// countValues returns how many values msgpack finds in b, or -1 if b is malformed.
func countValues(b []byte) (count int) {
	for c := newCursor(b); c.r.Len() > 0; count++ {
		if c.d.Skip() != nil {
			return -1
		}
	}
	return count
}

// The sanitizer accepts only complete values. Its result has as many, takes at most five times the bytes, and passes again unchanged.
func FuzzSanitize(f *testing.F) {
	whole := []byte("\x84\xa1a\x92\x90\xcd\x01\x2c\xa1t\xd6\xff\x00\x00\x00\x01\xa4role\xc4\x02ab\xa1s\xdb\x00\x00\x00\x03abc")
	for end := range whole {
		f.Add(whole[:end+1])
	}
	f.Add([]byte("\x91\xc6\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		safe, err := sanitize(b)
		if err != nil {
			return
		}
		if count := countValues(b); count < 1 || countValues(safe) != count || len(safe) > 5*len(b) {
			t.Fatalf("%q with %d values becomes %q", b, count, safe)
		}
		if again, err := sanitize(safe); err != nil || !bytes.Equal(again, safe) {
			t.Fatalf("%q becomes %q, and then %q, %v", b, safe, again, err)
		}
		_, _ = Decode[endpoint](b)
		_, _ = Decode[job](b)
	})
}
