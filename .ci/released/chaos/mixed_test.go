// The script .ci/released/run adds the files of this directory to package internal/test/chaos.

package chaos

import (
	"os"
	"slices"
	"testing"

	"github.com/nekton-go/nekton"
	released "released.invalid/nekton"
	"released.invalid/nekton/lease"
)

func TestGuaranteesHoldBesideReleasedNodes(t *testing.T) { runSeeds(t, selection{old: oldRelease()}) }

func oldRelease() *release {
	return &release{
		version: os.Getenv("RELEASE"),
		lacks: slices.Concat(togetherFeatures(), featureList{
			voterChanges, staleConfigs, strays, reusedAddress, secondAddress, carrierFaults, zoneFaults, together,
		}),
		start: func(c nekton.Config, topics handlers) (node, leases, error) {
			n, err := startOld(c, topics)
			if err != nil {
				return nil, nil, err
			}
			return n, lease.New(n.Node), nil
		},
	}
}

// An oldNode is a released node with today's types.
type oldNode struct{ *released.Node }

func startOld(c nekton.Config, topics handlers) (oldNode, error) {
	n, err := released.Start(released.Config{
		Name: c.Name, Zone: c.Zone, Join: c.Join, Voters: c.Voters, Keys: c.Keys, Network: c.Network, Logger: c.Logger,
	})
	if err != nil {
		return oldNode{}, err
	}
	for topic, handle := range topics {
		n.Handle(topic, func(m released.Message) ([]byte, error) {
			return handle(nekton.Message{From: m.From, Topic: m.Topic, Body: m.Body})
		})
	}
	return oldNode{n}, nil
}

func (n oldNode) Members() (members []nekton.Member) {
	for _, m := range n.Node.Members() {
		members = append(members, nekton.Member{Name: m.Name})
	}
	return members
}

func (n oldNode) Member(name string) (nekton.Member, bool) {
	m, listed := n.Node.Member(name)
	return nekton.Member{Name: m.Name}, listed
}

func (n oldNode) valueOf(name string) value {
	m, _ := n.Node.Member(name)
	v, _ := released.Get[value](m, valueKey)
	return v
}
