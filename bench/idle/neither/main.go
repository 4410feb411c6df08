// This program links what a networked program has without either library. It is the baseline of the binary sizes.
package main

import (
	"fmt"
	"log/slog"
	"net"
)

func main() {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		slog.Error("cannot listen", "error", err)
		return
	}
	fmt.Println(listener.Addr())
}
