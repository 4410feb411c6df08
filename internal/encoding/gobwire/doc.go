// Package gobwire encodes and decodes the payloads that libopenstorage/gossip puts into memberlist's messages, so that nodes of both
// libraries can form one cluster. There are three payloads, all encoded with gob:
//
//	payload                    sent as                         Go type
//	────────────────────────   ─────────────────────────────   ─────────────────────
//	a member's identity        Meta of an alive message        [types.NodeMetaInfo]
//	metadata of all members    user state of a push-pull       [types.NodeInfoMap]
//	one value                  in the state, as an interface   any; see below
//
// Gob matches structs by the names of their fields, so it does not matter that the
// two programs have their types in different packages.
//
// # Values
//
// A metadata value is encoded as an interface: inside the push-pull state, or by itself on nekton's wire protocol ([EncodeValue]). Go's
// basic types and slices of them need no registration. Both programs must register any other type with gob.Register, under the same name. A
// node cannot decode a state that contains an unregistered type, and discards that whole state.
//
// On both wire protocols, a node stores each value in the encoding of EncodeValue. A value that gob cannot encode is therefore rejected
// when it is set and cannot block the replication of other values, and every reader gets its own copy.
//
// # Untrusted input
//
// Everything that is decoded comes from the network. It is checked before gob sees it, and the memory
// that it needs is bounded (see check.go). Decoding also runs the code of the program's registered
// types. A panic in that code becomes an error.
//
// # Concurrency
//
// All functions are safe for concurrent use. The package does no I/O and reads no clock.
package gobwire
