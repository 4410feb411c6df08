package main

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/nekton-go/nekton/internal/node"
)

const maxVotersFile = 1 << 20 // bytes

// readVoters reads the file of -voters-file, and returns the names sorted.
func readVoters(name string) (voters []string, err error) {
	var text []byte
	info, err := os.Stat(name)
	switch {
	case err != nil:
	case !info.Mode().IsRegular(): // a pipe could block, and cannot be read again
		err = errors.New("is not a regular file")
	case info.Size() > maxVotersFile:
		err = fmt.Errorf("has %d bytes, the limit is %d", info.Size(), maxVotersFile)
	default:
		text, err = os.ReadFile(name)
	}
	if err == nil {
		voters, err = parseVoters(text)
	}
	if err != nil {
		return nil, fmt.Errorf("voters file %s: %w", name, withoutPath(err))
	}
	return voters, nil
}

// parseVoters parses a JSON array of names. The closing bracket proves that the file is complete: with one name per line, a half-written
// file would be a valid, shorter list.
func parseVoters(text []byte) (voters []string, err error) {
	const want = `want a JSON array of names, such as ["a", "b", "c"]`
	text = bytes.TrimPrefix(toUTF8(text), []byte("\ufeff")) // a byte order mark
	if err := json.Unmarshal(text, &voters); err != nil {
		if syntax := new(json.SyntaxError); errors.As(err, &syntax) {
			return nil, fmt.Errorf("%w at byte %d; %s%s", err, syntax.Offset, syntaxCause(text, int(syntax.Offset)), want)
		}
		return nil, errors.New(want)
	}
	if len(voters) == 0 {
		return nil, errors.New("no voters; " + want)
	}
	slices.Sort(voters)
	for i, name := range voters[1:] {
		if name == voters[i] {
			return nil, fmt.Errorf("voter %.64q is listed twice", name)
		}
	}
	return voters, node.CheckVoters(voters)
}

// toUTF8 converts UTF-16, which Windows PowerShell writes by default. JSON begins with an ASCII character, so the first two bytes show
// the byte order even without a mark.
func toUTF8(text []byte) []byte {
	var order binary.ByteOrder
	switch {
	case len(text) < 2:
		return text
	case text[1] == 0 || string(text[:2]) == "\xff\xfe":
		order = binary.LittleEndian
	case text[0] == 0 || string(text[:2]) == "\xfe\xff":
		order = binary.BigEndian
	default:
		return text
	}
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}

// syntaxCause names the habit behind a syntax error that was found after reading n bytes, or returns "".
func syntaxCause(text []byte, n int) string {
	if len(bytes.TrimSpace(text)) == 0 {
		return "the file is empty; "
	}
	// Go versions differ in how much of the offending character they count, and in the offset for a text that ends too early.
	at := min(max(n, 1), len(text)) - 1
	for at > 0 && !utf8.RuneStart(text[at]) {
		at--
	}
	before := bytes.TrimSpace(text[:at])
	switch r, _ := utf8.DecodeRune(text[at:]); {
	case bytes.Count(before, []byte(`"`))%2 == 1: // inside a name
	case r == 0:
		return "save the file as UTF-8; "
	case r == '/' || r == '#':
		return "JSON has no comments; "
	case r == '`':
		return "remove the Markdown backticks; "
	case r == ']' && bytes.HasSuffix(before, []byte(",")):
		return "remove the comma after the last name; "
	case strings.ContainsRune("'‘’“”„«»", r):
		return "names need straight double quotes; "
	case r > unicode.MaxASCII && !unicode.IsPrint(r):
		return fmt.Sprintf("remove the invisible character %U; ", r)
	}
	return ""
}
