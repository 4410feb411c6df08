package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// A storage is a directory that all members share, in place of a database. Each owner of a shard appends to a file that is named after
// its fencing token.
type storage string

// load stores the token before it reads, so that no write of an earlier owner can succeed after the read.
func (s storage) load(shard string, token int64) (counts map[string]int, err error) {
	dir := filepath.Join(string(s), shard)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := s.write(shard, token, ""); err != nil {
		return nil, err
	}
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	counts = map[string]int{}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(dir, file.Name()))
		if err != nil {
			return nil, err
		}
		for line := range strings.SplitSeq(string(text), "\n") {
			if user, err := strconv.Unquote(line); err == nil { // the last line is empty or incomplete
				counts[user]++
			}
		}
	}
	return counts, nil
}

func (s storage) increment(shard string, token int64, user string) error {
	return s.write(shard, token, strconv.Quote(user)+"\n")
}

// write appends to the token's file. It fails if there is a later owner, who may or may not have read the text.
func (s storage) write(shard string, token int64, text string) error {
	dir := filepath.Join(string(s), shard)
	name := fmt.Sprintf("%016d", token)
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}
	files, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		return err
	}
	if latest := files[len(files)-1].Name(); latest != name {
		return fmt.Errorf("token %d of shard %s is fenced by %s", token, shard, latest)
	}
	return nil
}
