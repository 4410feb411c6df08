// This program is an idle node of nekton with default settings. Its arguments are its name and its seeds. It prints its address, and at
// the end of its input the number of members.
package main

import (
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"

	"github.com/nekton-go/nekton"
)

func main() {
	if len(os.Args) < 2 {
		log.Fatal("arguments: name [seed...]")
	}
	node, err := nekton.Start(nekton.Config{
		Name: os.Args[1], Join: os.Args[2:], Listen: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	self, _ := node.Member(node.Name())
	fmt.Println(self.Addr)
	_, _ = io.Copy(io.Discard, os.Stdin)
	fmt.Println(len(node.Members()))
}
