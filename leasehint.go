package nekton

import (
	"strings"

	"github.com/nekton-go/nekton/types"
)

// hintPrefix begins the reserved metadata keys under which a node announces the leases that it holds.
const hintPrefix = "\x00lease "

func isHintKey(key types.StoreKey) bool { return strings.HasPrefix(string(key), hintPrefix) }

// isReservedKey reports whether a metadata key belongs to nekton, and is hidden from the application.
func isReservedKey(key types.StoreKey) bool { return key == checkKey || isHintKey(key) }
