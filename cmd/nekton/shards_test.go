package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/lease"
	"github.com/nekton-go/nekton/shard"
)

// serveFailingKey returns the address of a node on which the key "mail" runs, and "bad\x1b" has failed.
func serveFailingKey(t *testing.T) string {
	node, err := nekton.Start(nekton.Config{Name: "a", Listen: "127.0.0.1:0", SingleProcess: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(node.Kill)
	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(group.Close)
	_ = group.SetKeys([]string{"mail", "bad\x1b"})
	go group.Serve(t.Context(), func(_ context.Context, key string, _ int64) error {
		if key == "mail" {
			return nil
		}
		return errors.New("no such\ntable")
	})
	deadline := time.After(time.Minute)
	for group.Stats().Failures < 2 {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-deadline:
			t.Fatal("the key has not failed")
		}
	}
	return node.Report().Addr.String()
}

func TestShardsExplainsAKey(t *testing.T) {
	testkit.SkipIfShort(t)
	at := serveFailingKey(t)
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{nil, 0, "Shard group queues: 1 of 2 keys run.\n" + `Waiting: 1 key ("bad\x1b")`},
		{nil, 0, "a       2      1        owner"},
		{[]string{"-json"}, 0, `"cause": "failing key"`},
		{[]string{"mail"}, 0, "In the shard group queues, mail runs on a with token"},
		{[]string{"mail", "-json", "-group", "queues"}, 0, `"state": "running"`},
		{[]string{"bad\x1b"}, 0, `calls on a fail: "no such\ntable"`},
		{[]string{"typo"}, 0, "no member that responded has it in its list"},
		{[]string{"-group", ""}, 1, `no member reports a shard group named ""`},
		{[]string{"\xff"}, 2, "not valid UTF-8"},
		{[]string{"one", "two"}, 2, "at most one KEY"},
	} {
		code, out, errs := runs(t, append([]string{"shards", at}, c.args...)...)
		if code != c.code || !strings.Contains(out+errs, c.want) || strings.Contains(out, "\x1b") {
			t.Errorf("%q: status %d and %q, want %d and %q", c.args, code, out+errs, c.code, c.want)
		}
	}
}
