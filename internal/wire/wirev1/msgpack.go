package wirev1

import "math"

// The msgpack format codes that have names here. See measure for the others.
const (
	codeNil   = 0xc0
	codeFalse = 0xc2
	codeTrue  = 0xc3
)

// measure returns the layout of the first msgpack value in b: the sizes of its header and body, and the number of nested values that
// follow. If the header is truncated, ok is false and head is the size that it needs.
func measure(b []byte) (head int, body, inner uint64, ok bool) {
	if len(b) == 0 {
		return 1, 0, 0, false
	}
	code := b[0]
	switch {
	case code < 0x80, code >= 0xe0, code >= codeNil && code <= codeTrue: // small integers, nil, booleans
		return 1, 0, 0, true
	case code < 0x90: // map
		return 1, 0, 2 * uint64(code&0x0f), true
	case code < 0xa0: // array
		return 1, 0, uint64(code & 0x0f), true
	case code < 0xc0: // string
		return 1, uint64(code & 0x1f), 0, true
	case code == 0xca, code == 0xcb: // floats
		return 1, 4 << (code & 1), 0, true
	case code >= 0xcc && code <= 0xd3: // integers of 1 to 8 bytes, unsigned and signed
		return 1, 1 << (code & 3), 0, true
	case code >= 0xd4 && code <= 0xd8: // extensions of 1 to 16 bytes
		return 1, 1 + 1<<(code-0xd4), 0, true
	}
	width, more := 2<<(code&1), uint64(0) // width is the size of the length field
	switch {
	case code <= 0xc9: // binary data, and extensions, which have an extra type byte
		width, more = 1<<((code-0xc4)%3), uint64(code-0xc4)/3
	case code <= 0xdb: // string
		width = 1 << (code - 0xd9)
	}
	head = 1 + width
	if len(b) < head {
		return head, 0, 0, false
	}
	n := number(b[1:head])
	switch {
	case code < 0xdc:
		return head, n + more, 0, true
	case code < 0xde: // array
		return head, 0, n, true
	}
	return head, 0, 2 * n, true // map
}

// number decodes a big-endian unsigned integer.
func number(b []byte) (n uint64) {
	for _, digit := range b {
		n = n<<8 | uint64(digit)
	}
	return n
}

// A reader decodes msgpack values, in every encoding that memberlist's decoder accepts. Errors are sticky: after a malformed value, bad is
// set and all methods return zero values.
//
// A generic library would be more lenient than memberlist: vmihailenco/msgpack decodes -1 into an unsigned integer, and recurses into
// unknown values until the stack overflows.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) fail() { r.b, r.bad = nil, true }

// next consumes one value, but not its nested values. It returns the format code, the body and the number of nested values.
func (r *reader) next() (code byte, body []byte, inner uint64) {
	head, size, inner, ok := measure(r.b)
	if !ok || max(size, inner) > uint64(len(r.b)-head) {
		r.fail()
		return codeNil, nil, 0
	}
	code, end := r.b[0], head+int(size)
	body, r.b = r.b[head:end:end], r.b[end:]
	return code, body, inner
}

// fields decodes a map header, and returns the number of entries.
func (r *reader) fields() uint64 {
	code, _, inner := r.next()
	if code&0xf0 != 0x80 && code != 0xde && code != 0xdf && code != codeNil {
		r.fail()
	}
	return inner / 2
}

// bytes decodes a string or binary value, which memberlist treats alike. It returns nil for a msgpack nil.
func (r *reader) bytes() []byte {
	code, body, _ := r.next()
	if code == codeNil {
		return nil
	}
	if code&0xe0 != 0xa0 && (code < 0xc4 || code > 0xc6) && (code < 0xd9 || code > 0xdb) {
		r.fail()
		return nil
	}
	return body
}

// uint decodes an integer in the range from 0 to most.
func (r *reader) uint(most uint64) uint64 {
	code, body, _ := r.next()
	n := number(body)
	switch {
	case code < 0x80:
		n = uint64(code)
	case code == codeNil:
	case code < 0xcc, code > 0xd3, code >= 0xd0 && body[0] >= 0x80:
		r.fail()
	}
	if n > most {
		r.fail()
	}
	if r.bad {
		return 0
	}
	return n
}

// bool decodes a boolean. It also accepts the integers 0 and 1.
func (r *reader) bool() bool {
	code, _, _ := r.next()
	if code > 1 && code != codeNil && code != codeFalse && code != codeTrue {
		r.fail()
	}
	return code == 1 || code == codeTrue
}

// skip discards the value of an unknown field. Like memberlist, it limits the nesting depth to 1024.
func (r *reader) skip(level int) {
	_, _, inner := r.next()
	if inner > 0 && level == 1024 {
		r.fail()
	}
	for ; inner > 0 && !r.bad; inner-- {
		r.skip(level + 1)
	}
}

// The functions below append one map entry, a key and its value, in the same encoding as memberlist.

func appendKey(b []byte, key string) []byte { return append(append(b, 0xa0|byte(len(key))), key...) }

func appendBytes[T string | []byte](b []byte, key string, v T) []byte {
	b = appendKey(b, key)
	switch n := len(v); {
	case n < 32:
		b = append(b, 0xa0|byte(n))
	case n <= math.MaxUint16:
		b = append(b, 0xda, byte(n>>8), byte(n))
	default:
		b = append(b, 0xdb, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
	}
	return append(b, v...)
}

// appendOptional is appendBytes for a value that may be nil. memberlist distinguishes nil from empty.
func appendOptional(b []byte, key string, v []byte) []byte {
	if v == nil {
		return append(appendKey(b, key), codeNil)
	}
	return appendBytes(b, key, v)
}

func appendBool(b []byte, key string, v bool) []byte {
	if v {
		return append(appendKey(b, key), codeTrue)
	}
	return append(appendKey(b, key), codeFalse)
}

func appendUint(b []byte, key string, v uint32) []byte {
	b = appendKey(b, key)
	switch {
	case v < 0x80:
		return append(b, byte(v))
	case v <= math.MaxUint8:
		return append(b, 0xcc, byte(v))
	case v <= math.MaxUint16:
		return append(b, 0xcd, byte(v>>8), byte(v))
	}
	return append(b, 0xce, byte(v>>24), byte(v>>16), byte(v>>8), byte(v))
}

// appendInt is for fields that are signed in memberlist.
func appendInt(b []byte, key string, v int) []byte {
	b = appendKey(b, key)
	switch {
	case v < 0x80:
		return append(b, byte(v))
	case v <= math.MaxInt16:
		return append(b, 0xd1, byte(v>>8), byte(v))
	}
	return append(b, 0xd2, byte(v>>24), byte(v>>16), byte(v>>8), byte(v))
}
