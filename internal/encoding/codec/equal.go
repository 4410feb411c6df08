package codec

import (
	"bytes"
	"hash/crc32"
	"io"
	"math/bits"
	"reflect"
)

// Equal reports whether two results of [Encode] are equal, ignoring the order of map entries. The keys 1 and "1" differ. It decodes them
// only if they seem to differ in nothing but that order.
func Equal(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	if len(a) != len(b) || checksum(a) != checksum(b) {
		return false
	}
	x, err := decodeAny(a, "%#v")
	y, err2 := decodeAny(b, "%#v")
	return err == nil && err2 == nil && reflect.DeepEqual(x, y)
}

// checksum does not depend on the order of map entries. It covers b as far as that is well formed.
func checksum(b []byte) uint64 {
	s := summer{newCursor(b)}
	return s.value(0)
}

type summer struct{ cursor }

func (s *summer) value(depth int) (sum uint64) {
	code, err := s.d.PeekCode()
	if err != nil || s.err != nil || depth > maxDepth {
		s.err = io.ErrUnexpectedEOF
		return 0
	}
	var count int
	switch {
	case isArray(code):
		for count, s.err = s.d.DecodeArrayLen(); count > 0 && s.err == nil; count-- {
			sum = extend(sum, s.value(depth+1))
		}
	case isMap(code):
		for count, s.err = s.d.DecodeMapLen(); count > 0 && s.err == nil; count-- {
			key := s.value(depth + 1)
			sum += extend(key, s.value(depth+1))
		}
	default:
		sum = uint64(crc32.ChecksumIEEE(s.scalar(code)))
	}
	return extend(sum, uint64(code))
}

// extend mixes x into a sum, so that the order matters.
func extend(sum, x uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	high, low := bits.Mul64(bits.RotateLeft64(sum, 29)^x^odd, odd)
	return high ^ low
}
