package guides

import (
	"context"
	"log"

	"github.com/nekton-go/nekton"
)

// overview is the first code of the README.
func overview(ctx context.Context, log *log.Logger, name, addr, keyFile string, seeds []string, role string) error {
	node, err := nekton.Start(nekton.Config{
		Name: name, Listen: addr, Join: seeds,
		KeyFile: keyFile,                      // "nekton keygen" creates it.
		Values:  map[string]any{"role": role}, // Every member can read these.
		Voters:  []string{"a", "b", "c"},      // Two of these are a quorum.
	})
	if err != nil {
		return err
	}
	defer node.Close()
	for event := range node.Events(ctx) {
		// This prints lines such as "b joined map[role:cache] quorum: true".
		log.Println(event, event.Member.Values(), "quorum:", node.InMajority())
	}
	return nil
}
