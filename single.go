package nekton

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nekton-go/nekton/internal/node"
)

// initialVoters returns the voter list with which the node of that name starts.
func (c *Config) initialVoters(name string) ([]string, error) {
	if !c.SingleProcess {
		return c.Voters, nil
	}
	for _, voter := range c.Voters {
		if voter != "" && voter != name {
			return nil, fmt.Errorf("SingleProcess makes %q the only voter, but Voters has %q", name, voter)
		}
	}
	return []string{name}, nil
}

// hasSeeds reports whether the node would look for peers. An empty address, as from an unset variable, is no seed.
func (c *Config) hasSeeds() bool { return c.Discover != nil || c.hasJoin() }

func (c *Config) hasJoin() bool {
	return slices.ContainsFunc(c.Join, func(addr string) bool { return addr != "" })
}

// mayVoteFor implements attach.MayVoteFor. The sender's name is enough to tell this node from a peer, because no node sends a request
// for its own name over the network.
func (n *Node) mayVoteFor(sender string) error {
	if !n.config.SingleProcess {
		return nil
	}
	if sender != n.name {
		return errors.New("this voter runs with Config.SingleProcess, and serves no other node")
	}
	var lists uint32
	n.engine.Read(func(_ time.Duration, us *node.Node) { lists = us.Voting.Version().Number })
	if lists > 1 {
		return errors.New("this voter runs with Config.SingleProcess, and its voter list has changed; restart it without that setting")
	}
	return nil
}
