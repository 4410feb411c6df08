package main

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log"
	"sync"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

const shards = 12

func shardOf(user string) string { return fmt.Sprint(crc32.ChecksumIEEE([]byte(user)) % shards) }

type service struct {
	node  *nekton.Node
	group *shard.Group

	mu     sync.Mutex
	counts map[string]map[string]int // by shard and user, for the shards that run here
}

func newService(node *nekton.Node, c shard.Config) (*service, error) {
	group, err := shard.Join(node, lease.New(node), c)
	if err != nil {
		return nil, err
	}
	s := &service{node: node, group: group, counts: map[string]map[string]int{}}
	node.Handle("increment", s.handle)
	return s, nil
}

// run serves this member's shards until ctx ends.
func (s *service) run(ctx context.Context) error {
	var keys []string
	for i := range shards {
		keys = append(keys, fmt.Sprint(i))
	}
	return s.group.Run(ctx, keys, func(ctx context.Context, key string, token int64) error {
		log.Printf("shard %s starts with token %d", key, token)
		s.mu.Lock()
		s.counts[key] = map[string]int{} // a real service loads the shard here, and sends the token with every write
		s.mu.Unlock()
		<-ctx.Done()
		s.mu.Lock() // waits for a request that is being handled
		delete(s.counts, key)
		s.mu.Unlock()
		log.Printf("shard %s has stopped", key)
		return nil
	})
}

// handle checks that the shard runs here, because the sender's placement may be out of date.
func (s *service) handle(m nekton.Message) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	user := string(m.Body)
	counts, ok := s.counts[shardOf(user)]
	if !ok {
		return nil, errors.New("the shard does not run here")
	}
	counts[user]++
	return fmt.Appendf(nil, "%d on %s", counts[user], s.node.Name()), nil
}

// increment routes a request to the owner, and retries while that cannot count it twice.
func (s *service) increment(ctx context.Context, user string) (answer []byte, err error) {
	for {
		err = errors.New("the shard has no running owner")
		if owners := s.group.Placement().Owners(shardOf(user), 1); len(owners) > 0 && !owners[0].Down {
			answer, err = s.node.Ask(ctx, owners[0].Name, "increment", []byte(user))
		}
		var refusal *nekton.AnswerError
		if err == nil || errors.Is(err, nekton.ErrMaybeHandled) && !errors.As(err, &refusal) {
			return answer, err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			return nil, err
		}
	}
}
