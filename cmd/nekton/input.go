package main

import (
	"context"
	"fmt"
	"io"
	"os"
)

// maxInput is the size limit of a key file or a scenario, in bytes. Without it, a wrong path could exhaust the memory.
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
func read(ctx context.Context, all func() ([]byte, error)) ([]byte, error) {
	var text []byte
	var err error
	done := make(chan struct{})
	go func() { defer close(done); text, err = all() }()
	select {
	case <-done:
		return text, err
	case <-ctx.Done():
		return nil, errInterrupted
	}
}
