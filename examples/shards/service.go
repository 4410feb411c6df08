package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"log"
	"sync"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

const shards = 12

func shardOf(user string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(user)) % shards) }

type service struct {
	node    *nekton.Node
	group   *shard.Group
	storage storage
	loaded  sync.Map // the *state of each shard that runs here
}

type state struct {
	sync.Mutex
	counts map[string]int // by user
}

func newService(node *nekton.Node, c shard.Config, storage storage) (*service, error) {
	group, err := shard.Join(node, lease.New(node), c)
	if err != nil {
		return nil, err
	}
	s := &service{node: node, group: group, storage: storage}
	node.HandleConcurrently("increment", shards, s.handle)
	return s, nil
}

// run serves this member's shards. When ctx ends, it hands them over.
func (s *service) run(ctx context.Context) error {
	var keys []string
	for i := range shards {
		keys = append(keys, fmt.Sprint(i))
	}
	if err := s.group.SetKeys(keys); err != nil {
		return err
	}
	return s.group.Serve(ctx, s.own)
}

// own is the call for one shard. It loads the shard, and keeps it in memory for as long as it runs here.
func (s *service) own(ctx context.Context, key string, token int64) error {
	counts, err := s.storage.load(key, token) // stores the token before it reads
	if err != nil {
		return err // Serve tries again
	}
	s.loaded.Store(key, &state{counts: counts})
	defer s.loaded.Delete(key)
	log.Printf("shard %s starts with token %d", key, token)
	<-ctx.Done()
	log.Printf("shard %s stops: %v", key, context.Cause(ctx))
	return nil
}

// handle counts a request if its shard runs here. Otherwise it returns the error of Do unchanged, which Route recognizes.
func (s *service) handle(m nekton.Message) (response []byte, err error) {
	user := string(m.Body)
	key := shardOf(user)
	err = s.group.Do(m.Context(), key, func(_ context.Context, token int64) error {
		value, ok := s.loaded.Load(key)
		if !ok {
			return shard.ErrNotRunning // it is still loading
		}
		state := value.(*state)
		state.Lock()
		defer state.Unlock()
		if err := s.storage.increment(key, token, user); err != nil {
			return err
		}
		state.counts[user]++
		response = fmt.Appendf(nil, "%d on %s", state.counts[user], s.node.Name())
		return nil
	})
	return response, err
}

// increment sends a request to the owner of the user's shard. It is never counted twice.
func (s *service) increment(ctx context.Context, user string) (response []byte, err error) {
	err = s.group.Route(ctx, shardOf(user), func(ctx context.Context, owner string) error {
		response, err = s.node.Ask(ctx, owner, "increment", []byte(user))
		return err
	})
	return response, err
}
