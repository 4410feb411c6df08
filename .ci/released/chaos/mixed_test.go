//go:build go1.25

// The script .ci/released/run adds the files of this directory to package internal/test/chaos.

package chaos

import (
	"slices"
	"testing"

	"github.com/nekton-go/nekton"
	released "released.invalid/nekton"
)

func TestGuaranteesHoldBesideReleasedNodes(t *testing.T) { runSeeds(t, selection{old: oldRelease()}) }

// lackedByAll returns more, and the features that are off for every release: an oldNode cannot change voters or report a conflict, and all
// releases have known faults under the rest.
func lackedByAll(more ...feature) featureList {
	return slices.Concat(more, grayFaults(), togetherFeatures(), featureList{
		voterChanges, staleConfigs, strays, reusedAddress, secondAddress, steadyBroadcasts, bursts, massLeaves, carrierFaults,
		zoneFaults, together,
	})
}

// An oldNode is a released node with today's types.
type oldNode struct{ *released.Node }

func startOld(c nekton.Config, topics handlers) (oldNode, error) {
	n, err := released.Start(released.Config{Name: c.Name, Join: c.Join, Voters: c.Voters, Keys: c.Keys, Network: c.Network, Logger: c.Logger})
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
