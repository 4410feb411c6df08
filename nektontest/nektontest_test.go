package nektontest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/nektontest"
)

// Several nodes may live on one host. When one of them ends, the others go on.
func TestAHostOutlivesItsNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network nektontest.Network
		start := func(host nekton.Network, name, listen string) *nekton.Node {
			n, err := nekton.Start(nekton.Config{Name: name, Listen: listen, Join: []string{"a"}, Network: host})
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
		host := network.Host("a")
		first, second, third := start(host, "first", ""), start(host, "second", ":0"), start(network.Host("b"), "third", "")
		defer first.Kill()
		defer third.Kill()
		third.Handle("topic", func(nekton.Message) ([]byte, error) { return nil, nil })
		time.Sleep(5 * time.Second)
		second.Kill()
		if _, err := first.Ask(t.Context(), "third", "topic", nil); err != nil {
			t.Error(err)
		}
	})
}
