// The script .ci/replay adds this file to the test binary. Maps then hash their keys with the one function that it edits, instead of
// those that the compiler generates.

package maps

import (
	"internal/abi"
	"unsafe"
)

//go:linkname typehash runtime.typehash
//go:noescape
func typehash(keyType *abi.Type, key unsafe.Pointer, seed uintptr) uintptr
