package inspect

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"runtime/debug"
)

// Release returns the version of this module in the running binary.
func Release() string {
	const module = "github.com/nekton-go/nekton"
	info, _ := debug.ReadBuildInfo()
	if info == nil {
		return unknownRelease
	}
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != module {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		return cmp.Or(m.Version, unknownRelease)
	}
	return unknownRelease
}

// unknownRelease is the version that Go reports for a module built from a local directory.
const unknownRelease = "(devel)"

// Fingerprints identifies encryption keys without revealing them. Keys are random, so a short hash does not help to guess one.
func Fingerprints(keys [][]byte) (words []string) {
	for _, key := range keys {
		sum := sha256.Sum256(append([]byte("nekton key "), key...))
		words = append(words, fmt.Sprintf("%x", sum[:4]))
	}
	return words
}
