// This program is an idle node of memberlist with default settings. Its arguments are its name and its seeds. It prints its address, and
// at the end of its input the number of members.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/hashicorp/memberlist"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("arguments: name [seed...]")
	}
	config := memberlist.DefaultLANConfig()
	config.Name = os.Args[1]
	config.BindAddr, config.BindPort = "127.0.0.1", 0
	config.LogOutput = io.Discard
	list, err := memberlist.Create(config)
	if err == nil {
		_, err = list.Join(os.Args[2:])
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(list.LocalNode().Address())
	_, _ = io.Copy(io.Discard, os.Stdin)
	fmt.Println(list.NumMembers())
}
