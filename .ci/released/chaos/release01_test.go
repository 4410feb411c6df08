//go:build go1.25 && fc4bf6f

package chaos

import "github.com/nekton-go/nekton"

func oldRelease() *release {
	return &release{
		commit: "fc4bf6f",
		lacks:  lackedByAll(holds, campaigns, doctor),
		start: func(c nekton.Config, topics handlers) (node, leases, error) {
			n, err := startOld(c, topics)
			return n, nil, err
		},
	}
}
