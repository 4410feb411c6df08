//go:build go1.25 && 702c98e7

package chaos

import (
	"github.com/nekton-go/nekton"
	"released.invalid/nekton/lease"
)

func oldRelease() *release {
	return &release{
		commit: "702c98e7",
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
