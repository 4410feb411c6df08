// Package transport carries a node's traffic over UDP and TCP, or over an in-memory network. It does not interpret the
// bytes. In its identifiers, a packet is a UDP datagram and a stream is a TCP connection.
//
// Applications need this package only for the JSON message channels of libopenstorage/gossip. [NewRunnableMessageChannel]
// makes the server, and [NewMessageChannel] a client; its example runs both.
//
// A node uses a [Transport], which sends and receives at one address. [Listen] opens UDP and TCP on one port, and
// [Network.Listen] adds a node to an in-memory network that can inject loss, delay and partitions. [Streams] manages a
// node's TCP connections, and limits the resources that unauthenticated peers can use.
//
// A Transport runs no loop by itself. Its caller reads packets and accepts connections, each in a goroutine, until Close ends those
// calls. The caller also frames its messages, sets deadlines, and closes each connection. [IsRefused] recognizes the error of Dial that
// package swim takes as evidence of a crash.
//
// Four types in nekton are named Network:
//
//	nekton.Network      an interface through which an application carries its node's traffic
//	nektontest.Network  an in-memory network with fault injection, for application tests
//	transport.Network   the layer below that, which runs whole nodes on the system clock
//	network.Network     the model of delay, loss and partitions, with a pluggable clock
package transport
