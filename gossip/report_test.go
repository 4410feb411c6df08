package gossip_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/gossip"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/types"
)

// Whoever reaches the port of a node can ask it what it knows, without a line in its program, and need not know the cluster.
func TestNodesAnswerQuestions(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	at := l.Addr().String()
	_ = l.Close()
	g := gossip.New(at, "1", 1, usual(), "v1", "blue", "")
	load := []int{3}
	g.UpdateSelf("load", load)
	load[0] = 4 // programs may use it again, and must not fail when somebody asks
	if err := g.Start(types.GossipStartConfiguration{}); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = g.Stop(0) }()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	a, err := nekton.Config{}.Inspect(ctx, at, report.Question{})
	if err != nil || a.Name != "1" || fmt.Sprint(a.Members[0].Values["load"]) != "[3]" || a.Settings["ClusterId"] != "blue" {
		t.Errorf("got %+v, %v", a, err)
	}
}
