// Package textfile decodes the files that people edit: key files, voters files and scenarios.
package textfile

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode removes a byte order mark, and converts the UTF-16 that it may announce, which Windows PowerShell writes by default. It also
// removes a final U+FFFD, and changes nothing else.
func Decode(file []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // the decoder replaces what is invalid, and does not fail

	// A stored file in UTF-16 may end with an odd byte, such as a line feed that a shell has appended.
	return bytes.TrimSuffix(text, []byte("\ufffd"))
}
