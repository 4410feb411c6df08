package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// A storage is a directory that all members share, in place of a database. Each room is a log, in which a record counts only if no earlier
// one has a higher fencing token.
type storage string

var errFenced = errors.New("fenced")

type record struct {
	Token int64
	Post  *string `json:",omitempty"` // nil if the record only stores the token
}

// load stores the token before it reads.
func (s storage) load(room string, token int64) (posts []string, err error) {
	return s.write(room, record{Token: token})
}

func (s storage) add(room string, token int64, post string) error {
	_, err := s.write(room, record{Token: token, Post: &post})
	return err
}

// write appends a record, and returns all posts. It fails if the room has a later owner.
func (s storage) write(room string, r record) (posts []string, err error) {
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(string(s), fmt.Sprintf("%x", sha256.Sum256([]byte(room))))
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(r), file.Close()); err != nil {
		return nil, err
	}
	log, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var highest int64
	for line := range bytes.SplitSeq(log, []byte("\n")) {
		var stored record
		if json.Unmarshal(line, &stored) != nil || stored.Token < highest { // the last line is empty or incomplete
			continue
		}
		highest = stored.Token
		if stored.Post != nil {
			posts = append(posts, *stored.Post)
		}
	}
	if highest > r.Token {
		return nil, fmt.Errorf("token %d of room %q is %w by %d", r.Token, room, errFenced, highest)
	}
	return posts, nil
}
