// Package textfile reads and decodes the files that people edit: key files, voters files and scenarios.
package textfile

import (
	"bytes"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSize is the size limit of a key file or a scenario, in bytes. Without it, a wrong path could exhaust the memory.
const MaxSize = 64 << 20

// ErrTooLarge means that a file exceeds MaxSize.
var ErrTooLarge = fmt.Errorf("exceeds the limit of %d MiB", MaxSize>>20)

// ReadAll reads up to MaxSize bytes. It counts them, since a pipe or a device has no size.
func ReadAll(r io.Reader) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	if len(text) > MaxSize {
		return nil, ErrTooLarge
	}
	return text, err
}

// Decode removes a byte order mark, and converts the UTF-16 that it may announce, which Windows PowerShell writes by default. It also
// removes a final U+FFFD, and changes nothing else.
func Decode(file []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // the decoder replaces what is invalid, and does not fail

	// A stored file in UTF-16 may end with an odd byte, such as a line feed that a shell has appended.
	return bytes.TrimSuffix(text, []byte("\ufffd"))
}
