package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/nekton-go/nekton/internal/encoding/textfile"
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

	// A stored file may be UTF-16 without a byte order mark. JSON begins with an ASCII character, whose zero byte shows the order.
	switch bytes.IndexByte(text, 0) {
	case 0:
		text = append([]byte("\xfe\xff"), text...)
	case 1:
		text = append([]byte("\xff\xfe"), text...)
	}

	if err := json.Unmarshal(textfile.Decode(text), &voters); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, fmt.Errorf("%w at byte %d; %s", err, syntax.Offset, want)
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
