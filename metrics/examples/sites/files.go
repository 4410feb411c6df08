package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"

	"github.com/nekton-go/nekton/types"
)

// byteOrderMark is what some editors on Windows put at the start of a file.
const byteOrderMark = "\uFEFF"

func readCluster(file string) (cluster map[types.NodeId]types.NodeUpdate, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	text = bytes.TrimPrefix(text, []byte(byteOrderMark))
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // a misspelled QuorumMember would lower the votes needed
	if err := decoder.Decode(&cluster); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for id, n := range cluster {
		if n.Addr == "" || n.ClusterDomain == "" {
			return nil, fmt.Errorf("%s: node %q needs an Addr and a ClusterDomain", file, id)
		}
	}
	if names := repeatedNames(text); len(names) > 0 {
		slog.Warn("names are repeated, and only the last of each counts; a voter may be missing", "file", file, "names", names)
	}
	return cluster, nil
}

// fields yields the names and values of a JSON object in order. Package json keeps only the last value of a name.
func fields(object []byte) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		decoder := json.NewDecoder(bytes.NewReader(object))
		if first, _ := decoder.Token(); first != json.Delim('{') {
			return
		}
		for decoder.More() {
			var value json.RawMessage
			name, err := decoder.Token()
			if err != nil || decoder.Decode(&value) != nil || !yield(fmt.Sprint(name), value) {
				return
			}
		}
	}
}

// repeatedNames returns the names that occur more than once in a JSON object, or in one of the objects within it.
func repeatedNames(object []byte) (names []string) {
	seen := map[string]bool{}
	for name, value := range fields(object) {
		if seen[name] {
			names = append(names, name)
		}
		seen[name] = true
		names = append(names, repeatedNames(value)...)
	}
	return names
}

// maxLinks limits a chain of symbolic links, as Linux does.
const maxLinks = 40

// followLinks returns the file to which a path leads. Unlike with filepath.EvalSymlinks, that file need not exist yet.
func followLinks(path string) (string, error) {
	for range maxLinks {
		dir, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(cmp.Or(dir, "."))
		if err != nil {
			return "", err
		}
		target, err := os.Readlink(path)
		switch {
		case err != nil: // the path is not a link
			return filepath.Join(dir, name), nil
		case filepath.IsAbs(target):
			path = target
		default:
			path = dir + string(filepath.Separator) + target // Join would resolve ".." without regard to links
		}
	}
	return "", fmt.Errorf("%s: too many symbolic links", path)
}

// writeAtomically replaces the content of a file, or of a symbolic link's target. A crash or power failure leaves either the old content
// or the new.
func writeAtomically(path, content string) error {
	file, err := followLinks(path)
	if err != nil {
		return err
	}
	next, err := os.Create(file + ".new")
	if err != nil {
		return err
	}
	_, err = next.WriteString(content)
	if err := errors.Join(err, next.Sync(), next.Close()); err != nil {
		return err
	}
	if err := os.Rename(next.Name(), file); err != nil {
		return err
	}
	if runtime.GOOS == "windows" {
		return nil // it cannot sync a directory
	}
	dir, err := os.Open(filepath.Dir(file))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
