package main

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/nekton-go/nekton/internal/encoding/textfile"
)

// readFile is os.ReadFile with the size limit of a scenario.
func readFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := textfile.ReadAll(file)
	if errors.Is(err, textfile.ErrTooLarge) {
		return nil, &os.PathError{Op: "read", Path: name, Err: err}
	}
	return text, err
}

// read reads what the user has named, until ctx ends: it may be a terminal, or a pipe to which nobody writes.
func read[T any](ctx context.Context, all func() (T, error)) (none T, _ error) {
	var content T
	var err error
	done := make(chan struct{})
	go func() { defer close(done); content, err = all() }()
	select {
	case <-done:
		return content, err
	case <-ctx.Done():
		return none, errInterrupted
	}
}

// withoutPath strips the operation and path from a file error, for a message that names the file itself.
func withoutPath(err error) error {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		return pathErr.Err
	}
	return err
}
