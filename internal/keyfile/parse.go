package keyfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/nekton-go/nekton/internal/encoding/textfile"
	"github.com/nekton-go/nekton/internal/wire/seal"
)

// Parse is nekton.ParseKeys, which documents the format.
func Parse(file []byte) (keys [][]byte, err error) {
	text := string(textfile.Decode(file))
	for i, line := range strings.Split(text, "\n") {
		line, comment, _ := strings.Cut(strings.TrimPrefix(line, "\ufeff"), "#") // concatenated files have a byte order mark each
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		key, err := parseKey(line)
		if err != nil {
			return nil, fmt.Errorf("line %d %w", i+1, err)
		}
		keys = append(keys, key)
		keys = append(keys, keysAfterComment(comment)...)
	}

	if len(keys) == 0 {
		if lines := strings.TrimSpace(text); strings.Contains(lines, "\r") && !strings.Contains(lines, "\n") {
			return nil, fmt.Errorf("line 1 %w", errLineEnds)
		}
		return nil, errors.New("no keys found; want one base64 key per line")
	}
	if !slices.ContainsFunc(keys, func(key []byte) bool { return len(key) > 0 }) {
		return [][]byte{}, nil
	}
	return keys, nil
}

// keysAfterComment returns the keys that bare CR line ends hide in the comment after a key. Other files with such line ends are rejected,
// but these are part of the file format, and have to stay readable.
func keysAfterComment(comment string) (keys [][]byte) {
	for _, line := range strings.Split(comment, "\r")[1:] {
		line, _, _ = strings.Cut(line, "#")
		if key, err := parseKey(strings.TrimSpace(line)); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// parseKey parses one key. The error text continues a sentence that starts with "line N".
func parseKey(line string) ([]byte, error) {
	if strings.EqualFold(line, "none") {
		return nil, nil
	}
	key, err := base64.StdEncoding.DecodeString(line)
	if err != nil {
		standard := strings.NewReplacer("-", "+", "_", "/").Replace(line)
		key, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(standard, "="))
	}

	switch {
	case err == nil && validLength(key):
		return key, nil
	case isHex(line):
		return nil, errors.New("is written in hex; want base64, as from openssl rand -base64 32")
	case strings.Contains(line, "\r") && isText(line):
		return nil, errLineEnds
	case err == nil:
		return nil, fmt.Errorf("has a key of %d bytes; want 16, 24 or 32", len(key))
	case strings.HasPrefix(line, "-----BEGIN"):
		return nil, errors.New("is a PEM header; want random bytes in base64")
	case !isText(line):
		return nil, errors.New("is binary data, or text in an unknown encoding; encode the key in base64, and save the file as UTF-8")
	}
	if at := strings.IndexFunc(line, seal.IsNotBase64); at >= 0 {
		return nil, fmt.Errorf("is not base64 at character %d; want one key per line and nothing else", utf8.RuneCountInString(line[:at])+1)
	}
	return nil, errors.New("is not base64; the key may be truncated")
}

var errLineEnds = errors.New("contains carriage returns; save the file with LF or CRLF line endings")

func validLength(key []byte) bool { return len(key) == 16 || len(key) == 24 || len(key) == 32 }

func isHex(line string) bool { return len(line) >= 32 && strings.Trim(line, seal.HexDigits) == "" }

// isText reports whether s has no control characters and is valid UTF-8.
func isText(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' && r != '\t' && r != '\r' })
}
