//go:build examples

package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// A process is a server that a test can shut down.
type process struct {
	*nekton.Node
	*server
	stop func() error
}

func (p *process) Close() error { return p.stop() }

type chat struct {
	*nektontest.Cluster[*process]
	t    *testing.T
	data storage
}

func play(t *testing.T, test func(*chat)) {
	synctest.Test(t, func(t *testing.T) {
		c := &chat{t: t, data: storage(t.TempDir())}
		c.Cluster = nektontest.NewCluster(t, c.start, "a", "b", "c", "d")
		c.Delay(nektontest.Link{}, time.Millisecond, 5*time.Millisecond)
		time.Sleep(15 * time.Second)
		test(c)
	})
}

func (c *chat) start(config nekton.Config) (*process, error) {
	config.Voters = []string{"a", "b", "c"}
	config.Values = map[string]any{"http": config.Name + ":80"}
	listener, err := config.Network.Listen("tcp", ":80")
	if err != nil {
		return nil, err
	}
	node, err := nekton.Start(config)
	if err != nil {
		return nil, err
	}
	s, err := newServer(node, &http.Client{Transport: &http.Transport{DialContext: config.Network.Dial}}, c.data)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.run(ctx, listener)
	}()
	return &process{node, s, func() error { cancel(); <-done; return node.Close() }}, nil
}

// request goes through the member a, and returns the whole response.
func (c *chat) request(method, path, body string) string {
	request, _ := http.NewRequest(method, "http://a:80/"+path, strings.NewReader(body))
	response, err := c.Running()["b"].client.Do(request)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

func (c *chat) expectPost(room string, number int) {
	c.t.Helper()
	if got := c.request("POST", room, fmt.Sprint("post ", number)); got != fmt.Sprintln(number) {
		c.t.Errorf("post %d to %s: %q", number, room, got)
	}
}

func (c *chat) roomOn(member string) string {
	for i := 0; ; i++ {
		if room := fmt.Sprint("room-", i); c.Running()["a"].group.Placement().Owners(keyOf(room), 1)[0].Name == member {
			return room
		}
	}
}

func (c *chat) isLoaded(member, room string) bool {
	value, _ := c.Running()[member].tables.Load(keyOf(room))
	t := value.(*table)
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rooms[room] != nil
}

func TestARoomIsLoadedOnDemandAndEvictedWhenIdle(t *testing.T) {
	play(t, func(c *chat) {
		room := c.roomOn("d")
		for number := 1; number <= 2; number++ {
			if c.isLoaded("d", room) {
				c.t.Errorf("the room is in memory before post %d", number)
			}
			c.expectPost(room, number)
			if !c.isLoaded("d", room) {
				c.t.Errorf("the room is not in memory after post %d", number)
			}
			time.Sleep(2 * idleAfter)
		}
	})
}

func TestAMoveEndsStreamsAndFailsNoPost(t *testing.T) {
	play(t, func(c *chat) {
		room := c.roomOn("d")
		stream := make(chan string, 1)
		go func() { stream <- c.request("GET", room, "") }()
		time.Sleep(2 * idleAfter) // a room with a stream is not idle
		c.expectPost(room, 1)
		go c.Running()["d"].group.Close()
		for number := 2; number < 100; number++ {
			c.expectPost(room, number)
		}
		if len(stream) == 0 || !strings.HasPrefix(<-stream, "1 \"post 1\"\n2 \"post 2\"\n") {
			c.t.Error("the stream has not ended, or lacks posts")
		}
	})
}

func TestARoomRecoversFromARejectedToken(t *testing.T) {
	play(t, func(c *chat) {
		room := c.roomOn("d")
		c.expectPost(room, 1)
		_ = c.data.add(room, time.Now().UnixMilli(), "of a stray process")
		if got := c.request("POST", room, "late"); !strings.Contains(got, "fenced") {
			c.t.Errorf("a post with an old token: %q", got)
		}
		for began := time.Now(); c.request("POST", room, "again") != "3\n"; time.Sleep(time.Second) {
			if time.Since(began) > 65*time.Second {
				c.t.Fatal("the room stays fenced")
			}
		}
	})
}

func TestABrokenRoomStopsNoOther(t *testing.T) {
	play(t, func(c *chat) {
		healthy, broken := c.roomOn("d"), ""
		for i := 0; broken == "" || keyOf(broken) != keyOf(healthy); i++ {
			broken = fmt.Sprint("broken-", i)
		}
		if err := os.Mkdir(filepath.Join(string(c.data), fmt.Sprintf("%x", sha256.Sum256([]byte(broken)))), 0o700); err != nil {
			c.t.Fatal(err)
		}
		began := time.Now()
		for number := 1; number <= 10; number++ {
			if got := c.request("POST", broken, "post"); !strings.HasPrefix(got, "open ") {
				c.t.Errorf("a post to the broken room: %q", got)
			}
			c.expectPost(healthy, number)
		}
		if took := time.Since(began); took > time.Second {
			c.t.Errorf("the posts took %v", took)
		}
	})
}

func TestAPostThatWasNeverSentIsRetried(t *testing.T) {
	play(t, func(c *chat) {
		room := c.roomOn("d")
		c.Cut(nektontest.Link{To: "d"})
		c.Crash("d")
		c.expectPost(room, 1)
	})
}

func TestAPostToARoomWithoutAnOwnerEnds(t *testing.T) {
	play(t, func(c *chat) {
		room := c.roomOn("d")
		c.Split([]string{"a", "b"}, []string{"c", "d"})
		c.Crash("b") // no side has a quorum
		ctx, cancel := context.WithTimeout(c.t.Context(), maxPostTime+time.Second)
		defer cancel()
		request, _ := http.NewRequestWithContext(ctx, "POST", "http://a:80/"+room, nil)
		response, err := c.Running()["a"].client.Do(request)
		if err != nil {
			c.t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode == http.StatusOK {
			c.t.Error("the post has succeeded")
		}
	})
}
