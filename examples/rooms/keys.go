package main

// This file hashes rooms onto keys, loads them on demand, and unloads them.

import (
	"context"
	"errors"
	"hash/crc32"
	"strconv"
	"sync"
	"time"

	"github.com/nekton-go/nekton/shard"
)

const (
	keyCount  = 256 // it cannot change while any member runs
	idleAfter = 30 * time.Second
)

func keyOf(room string) string { return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(room)) % keyCount)) }

// A table has the loaded rooms of one key.
type table struct {
	ctx  context.Context // ends with the key's call, and the streams with it
	fail context.CancelCauseFunc

	mu    sync.Mutex // guards rooms, and makes the requests of a key take turns
	rooms map[string]*room
}

// unload removes a room from memory, and ends its streams. It is called with mu held.
func (t *table) unload(name string) {
	if r := t.rooms[name]; r != nil {
		r.end()
		delete(t.rooms, name)
	}
}

func (s *server) serveKeys(ctx context.Context) error {
	var keys []string
	for i := range keyCount {
		keys = append(keys, strconv.Itoa(i))
	}
	if err := s.group.SetKeys(keys); err != nil {
		return err
	}
	return s.group.Serve(ctx, s.own)
}

// own is the call for one key. It evicts idle rooms until the key moves, or storage rejects its token.
func (s *server) own(ctx context.Context, key string, _ int64) error {
	t := &table{rooms: map[string]*room{}}
	t.ctx, t.fail = context.WithCancelCause(ctx)
	s.tables.Store(key, t)
	defer s.tables.Delete(key)
	for {
		select {
		case <-t.ctx.Done():
			return context.Cause(t.ctx) // after an error, Serve starts the key again
		case <-time.After(idleAfter / 2):
		}
		t.mu.Lock()
		for name, r := range t.rooms {
			if r.isIdleFor(idleAfter) {
				t.unload(name)
			}
		}
		t.mu.Unlock()
	}
}

// use runs a request for a room, and loads the room first if necessary. An error of f means that memory and storage may differ.
func (s *server) use(ctx context.Context, name string, f func(*room) error) error {
	return s.group.Do(ctx, keyOf(name), func(_ context.Context, token int64) (err error) {
		value, ok := s.tables.Load(keyOf(name))
		if !ok {
			return shard.ErrNotRunning // its call has only just started
		}
		t := value.(*table)
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.ctx.Err() != nil {
			return shard.ErrNotRunning
		}
		r := t.rooms[name]
		if r == nil {
			r, err = loadRoom(t.ctx, s.storage, name, token)
		}
		if err == nil {
			t.rooms[name] = r
			r.touch()
			err = f(r)
		}
		if errors.Is(err, errFenced) {
			t.fail(err) // all rooms of the key share the token
		} else if err != nil {
			t.unload(name) // the next request loads it again
		}
		return err
	})
}
