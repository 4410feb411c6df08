package main

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"github.com/hashicorp/memberlist"
)

// A message is a user message, or a node's metadata:
//
//	kind (1) │ origin (2) │ time of publication (8) │ random bytes
type message []byte

const (
	headerSize = 11
	smallSize  = 64
	largeSize  = 1000
)

type kind byte

const (
	change      kind = iota // for all nodes
	query                   // a change that each node acknowledges
	syncRequest             // asks for a response over TCP
	response
	metadata
)

func newMessage(k kind, origin, size int) message {
	m := make(message, size)
	m[0] = byte(k)
	binary.BigEndian.PutUint16(m[1:], uint16(origin))
	binary.BigEndian.PutUint64(m[3:], uint64(time.Now().UnixNano()))
	rand.Read(m[headerSize:])
	return m
}

func (m message) kind() kind           { return kind(m[0]) }
func (m message) origin() int          { return int(binary.BigEndian.Uint16(m[1:])) }
func (m message) published() time.Time { return time.Unix(0, int64(binary.BigEndian.Uint64(m[3:]))) }

func (m message) Message() []byte                     { return m }
func (message) Invalidates(memberlist.Broadcast) bool { return false }
func (message) UniqueBroadcast()                      {}
func (message) Finished()                             {}
