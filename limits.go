package nekton

import (
	"github.com/nekton-go/nekton/store"
)

// Size limits, in bytes. [The reference] lists all limits.
//
// [The reference]: https://github.com/nekton-go/nekton/blob/main/docs/reference/limits.md
const (
	MaxValue     = 1 << 20 // one metadata value: a string or []byte, or the encoding of any other type
	MaxBroadcast = 1 << 10 // the body of a broadcast
	MaxMessage   = 1 << 20 // the body of a request, and of its response
)

const (
	// maxTopic is the longest topic in bytes. Its length travels in one byte.
	maxTopic = 255

	// maxRecord limits all metadata of one member, in bytes.
	maxRecord = 16 * MaxValue
)

// lengthOfValue is the size in bytes of the msgpack header before a string or []byte of MaxValue.
const lengthOfValue = 5

func storeLimits() store.Config {
	return store.Config{MaxValue: MaxValue + lengthOfValue, MaxRecord: maxRecord}
}
