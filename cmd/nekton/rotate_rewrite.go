package main

import (
	"errors"
	"os"
	"slices"
	"strings"
)

// This file changes a key file in place. A new file would lack the ACL of the old one, and a container that has mounted the old one would
// never see it.

// openToRewrite opens a key file, and keeps other rotations out until it is closed.
func openToRewrite(name string) (*os.File, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, errors.New("is not a regular file")
	}

	const ownerWrites = 0o200 // owners often protect a key file from themselves
	if info.Mode()&ownerWrites == 0 && os.Chmod(name, info.Mode()|ownerWrites) == nil {
		defer os.Chmod(name, info.Mode())
	}
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	if !tryLock(file) {
		return nil, errors.Join(errors.New("another process is changing it"), file.Close())
	}
	return file, nil
}

// A writable is the part of [os.File] that rewriteKeyFile needs.
type writable interface {
	WriteAt(b []byte, offset int64) (int, error)
	Sync() error
	Truncate(size int64) error
}

// rewriteKeyFile replaces the text. A full disk, a kill or a power cut can end that after any byte, so the file is valid after every
// byte. Its first key is that of the old text or of the new one, and it has all keys of one of the two:
//
//	old | new    the new text is appended, which only adds keys
//	### | new    the old text becomes one comment
//	new | new    the new text takes its place
//	new          the copy is cut off
//
// Only comments are written in bulk. A key appears or disappears by a change of one byte, the first of its line.
func rewriteKeyFile(file writable, old, text string) error {
	room := max(len(old), len(text))
	lineEnds := strings.Repeat("\n", room-len(old)+1)
	if err := writeKeys(file, len(old), lineEnds+text); err != nil {
		_ = file.Truncate(int64(len(old))) // the file is valid even if this fails too
		return err
	}

	// The first key goes last, so that no other old key ever encrypts.
	for _, at := range slices.Backward(keyOffsets(old)) {
		if err := writeDurably(file, at, "#"); err != nil {
			return err
		}
	}
	if err := writeDurably(file, 0, strings.Repeat("#", room)); err != nil {
		return err
	}

	if err := writeKeys(file, 0, text); err != nil {
		return err
	}
	if err := file.Truncate(int64(len(text))); err != nil {
		return err
	}
	return file.Sync()
}

// writeKeys writes a text with its keys as comments, and then makes them keys, from first to last.
func writeKeys(file writable, offset int, text string) error {
	keys := keyOffsets(text)
	comments := []byte(text)
	for _, at := range keys {
		comments[at] = '#'
	}
	if err := writeDurably(file, offset, string(comments)); err != nil {
		return err
	}

	for _, at := range keys {
		if err := writeDurably(file, offset+at, text[at:at+1]); err != nil {
			return err
		}
	}
	return nil
}

// writeDurably waits for the disk, which could otherwise store a later write first.
func writeDurably(file writable, offset int, text string) error {
	if _, err := file.WriteAt([]byte(text), int64(offset)); err != nil {
		return err
	}
	return file.Sync()
}

// keyOffsets returns where the lines with a key begin.
func keyOffsets(text string) (offsets []int) {
	at := 0
	for line := range strings.Lines(text) {
		if isKeyLine(trimLine(line)) {
			offsets = append(offsets, at)
		}
		at += len(line)
	}
	return offsets
}
