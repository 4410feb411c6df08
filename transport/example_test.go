package transport_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/nekton-go/nekton/transport"
	"github.com/nekton-go/nekton/types"
)

func listen() *transport.Socket {
	socket, err := transport.Listen(context.Background(), nil, "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	return socket
}

// A Socket has UDP and TCP on one port.
func ExampleListen() {
	a, b := listen(), listen()
	defer a.Close()
	defer b.Close()

	if err := a.WritePacket([]byte("hello"), b.LocalAddr()); err != nil {
		log.Fatal(err)
	}
	buffer := make([]byte, transport.PacketBuffer)
	n, from, err := b.ReadPacket(buffer)
	fmt.Println(string(buffer[:n]), from == a.LocalAddr(), err)
	// Output: hello true <nil>
}

// The server listens only once RunOnRcvData runs, and a channel does not retry, so the client does.
func ExampleNewMessageChannel() {
	free := listen() // a channel cannot report a port that the system has chosen
	addr := free.LocalAddr().String()
	free.Close()

	received := make(chan string)
	server := transport.NewRunnableMessageChannel(addr, func(_ string, peer types.MessageChannel) {
		var text string
		for peer.RcvData(&text) == nil { // returning would close the connection, and lose the messages that follow
			received <- text
		}
	})
	go server.RunOnRcvData(time.Minute)
	defer server.Close()

	client := transport.NewMessageChannel(addr)
	defer client.Close()
	for transport.IsRefused(client.SendData("hello")) {
		<-time.After(10 * time.Millisecond)
	}
	if err := client.SendData("again"); err != nil {
		log.Fatal(err)
	}
	fmt.Println(<-received, <-received)
	// Output: hello again
}
