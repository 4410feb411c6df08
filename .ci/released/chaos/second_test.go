//go:build go1.25 && c6911a8

package chaos

import (
	"github.com/nekton-go/nekton"
	"released.invalid/nekton/lease"
)

func oldRelease() *release {
	return &release{
		commit: "c6911a8",
		lacks:  lackedByAll(),
		start: func(c nekton.Config, topics handlers) (node, leases, error) {
			n, err := startOld(c, topics)
			if err != nil {
				return nil, nil, err
			}
			return n, lease.New(n.Node), nil
		},
	}
}
