// Command application prints which implementation its dependency has created.
package main

import (
	"fmt"

	"github.com/libopenstorage/gossip/types"
	"github.com/nekton-go/manager"
)

func main() { fmt.Printf("%T\n", manager.New(types.NodeId("a"))) }
