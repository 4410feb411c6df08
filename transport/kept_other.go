//go:build !unix

package transport

import "math"

// descriptorLimit returns how many files the process may have open. These systems set no limit.
func descriptorLimit() uint64 { return math.MaxUint64 }
