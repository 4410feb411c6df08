//go:build go1.25

package nekton_test

import (
	"log/slog"
	"net"
	"testing"
	"testing/synctest"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/report"
)

// greeted is a network on which a request already waits when Listen returns.
type greeted struct {
	nekton.Network
	request func(address string)
}

func (g greeted) Listen(network, address string) (net.Listener, error) {
	l, err := g.Network.Listen(network, address)
	if err == nil {
		go g.request(l.Addr().String())
		synctest.Wait()
	}
	return l, err
}

// Under the race detector, this fails whenever a request can reach a node that is not completely set up.
func TestAQueryThatArrivesDuringStartIsAnswered(t *testing.T) {
	virtual(t, 0, nil, func(c *cluster) {
		for range 20 {
			answered := make(chan string)
			n := c.start(func(config *nekton.Config) {
				config.Join, config.Logger = nil, slog.New(slog.DiscardHandler)
				config.Network = greeted{config.Network, func(address string) {
					a, err := nekton.Config{Network: c.Host("operator")}.Inspect(c.Context(), address, report.Question{})
					if err != nil {
						c.Error(err)
					}
					answered <- a.Name
				}}
			})
			if name := <-answered; name != n.Name() {
				c.Errorf("%q answered at the address of %s", name, n)
			}
		}
	})
}
