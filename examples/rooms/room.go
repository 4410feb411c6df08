package main

// This file is the application. It knows nothing about the cluster.

import (
	"context"
	"iter"
	"sync"
	"time"
)

// A room is a list of posts, numbered from 1.
type room struct {
	ctx     context.Context // ends when the room must no longer be used
	end     context.CancelFunc
	storage storage
	name    string
	token   int64

	mu        sync.Mutex // guards what follows
	posts     []string
	changed   chan struct{} // closed and replaced by each post
	followers int
	lastUsed  time.Time
}

func loadRoom(ctx context.Context, storage storage, name string, token int64) (*room, error) {
	posts, err := storage.load(name, token)
	if err != nil {
		return nil, err
	}
	ctx, end := context.WithCancel(ctx)
	return &room{ctx: ctx, end: end, storage: storage, name: name, token: token, posts: posts, changed: make(chan struct{})}, nil
}

func (r *room) touch() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lastUsed = time.Now()
}

func (r *room) isIdleFor(d time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.followers == 0 && time.Since(r.lastUsed) >= d
}

func (r *room) post(text string) (number int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.storage.add(r.name, r.token, text); err != nil {
		return 0, err
	}
	r.posts = append(r.posts, text)
	close(r.changed)
	r.changed = make(chan struct{})
	return len(r.posts), nil
}

// follow yields the posts after a number, until ctx or the room ends.
func (r *room) follow(ctx context.Context, after int) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		r.addFollowers(1)
		defer r.addFollowers(-1)
		for {
			r.mu.Lock()
			posts, changed := r.posts, r.changed
			r.mu.Unlock()
			for ; after < len(posts); after++ {
				if !yield(after+1, posts[after]) {
					return
				}
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			case <-r.ctx.Done():
				return
			}
		}
	}
}

func (r *room) addFollowers(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.followers += n
}
