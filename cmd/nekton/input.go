package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// maxInput is the size limit of a scenario, in bytes. Without it, a wrong path could exhaust the memory.
const maxInput = 64 << 20

var errInputTooLarge = fmt.Errorf("exceeds the limit of %d MiB", maxInput>>20)

// readFile is os.ReadFile with the limit of readAll.
func readFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return readAll(file)
}

// readAll reads up to maxInput bytes. It counts them, since a pipe or a device has no size.
func readAll(file *os.File) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(file, maxInput+1))
	if len(text) > maxInput {
		return nil, &os.PathError{Op: "read", Path: file.Name(), Err: errInputTooLarge}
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
	if pathErr := new(fs.PathError); errors.As(err, &pathErr) {
		return pathErr.Err
	}
	return err
}
