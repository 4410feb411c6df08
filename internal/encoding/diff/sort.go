package diff

import (
	"bytes"
	"slices"
)

// SortParts sorts the end of b in place. Its parts begin at the ascending offsets in starts. Encoders use it for the entries of a Go map,
// whose random order would make a large difference of a small change.
func SortParts(b []byte, starts []int) {
	if len(starts) < 2 {
		return
	}
	parts := make([][]byte, len(starts))
	end := len(b)
	for i, start := range slices.Backward(starts) {
		parts[i] = b[start:end]
		end = start
	}
	slices.SortFunc(parts, bytes.Compare)
	copy(b[starts[0]:], slices.Concat(parts...))
}
