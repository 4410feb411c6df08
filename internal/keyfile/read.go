// Package keyfile reads key files, and follows their changes, for packages nekton and gossip and for the command. No error and no log
// record shows a key.
package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"
	"unicode"

	"github.com/nekton-go/nekton/internal/encoding/textfile"
	"github.com/nekton-go/nekton/internal/wire/seal"
)

// Read returns the text of a key file, which may be a pipe, and its keys.
func Read(name string) (text []byte, keys [][]byte, err error) {
	if err = check(name); err == nil {
		text, err = readText(name)
	}
	if err == nil {
		keys, err = Parse(text)
	}
	return text, keys, Wrap(name, err)
}

// Wrap names the key file in an error, which may be nil. It does so once, and only if the name is not a key.
func Wrap(name string, err error) error {
	if err == nil {
		return nil
	}
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if shown := Redact(name); shown != name {
		return fmt.Errorf("key file %s: %w; want the name of a file that contains the keys", shown, err)
	}
	return fmt.Errorf("key file %s: %w", name, err)
}

// Redact returns a text that should be the name of a file, or a placeholder if it seems to contain a key. Other tools take the key itself.
func Redact(name string) string {
	words := strings.FieldsFunc(name, func(r rune) bool { return r == '=' || seal.IsNotBase64(r) })
	if slices.ContainsFunc(words, looksLikeKey) {
		return "(not shown, because it looks like a key)"
	}
	return name
}

// looksLikeKey reports whether a word is a key in base64 or hex. Many paths are valid base64 too, but few of them have capitals.
func looksLikeKey(word string) bool {
	_, err := parseKey(word)
	return err == nil && strings.ContainsFunc(word, unicode.IsUpper) || isHex(word)
}

// check rejects directories, and files that are too large or world-readable.
func check(name string) error {
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		return errors.New("is a directory")
	}
	if info.Size() > textfile.MaxSize { // This comes first, since a wrong path needs no chmod.
		return textfile.ErrTooLarge
	}
	// Docker and Kubernetes make secrets world-readable inside the container, but mount them read-only.
	if mode := info.Mode().Perm(); mode&0o007 != 0 && runtime.GOOS != "windows" && !isReadOnly(name) {
		if info.Mode()&fs.ModeDevice != 0 {
			return fmt.Errorf("is a device that is accessible to all users; want a private file or pipe of at most %d MiB",
				textfile.MaxSize>>20)
		}
		return fmt.Errorf("accessible to all users (mode %v); run chmod o= on it, or mount it read-only", mode)
	}
	return nil
}

// maxReads is how often a file is read before it counts as changing all the time.
const maxReads = 100

// readText reads a file until it has the same text twice. A read that overlaps a change can have parts of both versions.
func readText(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	text, err := textfile.ReadAll(file)
	if err != nil || !isRegular(name) {
		return text, err
	}
	for range maxReads {
		again, err := textfile.ReadAll(io.NewSectionReader(file, 0, textfile.MaxSize+1))
		if err != nil || bytes.Equal(again, text) {
			return again, err
		}
		text = again
	}
	return nil, errors.New("changes while it is read")
}

// isRegular reports whether a name stands for a file that can be read more than once.
func isRegular(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}
