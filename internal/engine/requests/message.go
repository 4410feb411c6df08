package requests

import (
	"context"
	"fmt"
	"strings"

	"github.com/nekton-go/nekton/internal/engine/rpc"
	"github.com/nekton-go/nekton/internal/logs"
)

// MaxBody is nekton.MaxMessage, the limit in bytes of a request's body and of its response.
const MaxBody = 1 << 20

// A Message is a broadcast or a request, as described at nekton.Message.
type Message struct {
	From, Topic string
	Body        []byte
	Context     context.Context
}

// A Reply is the result of a handler, or the refusal that takes its place.
type Reply struct {
	Body []byte
	Err  error
}

// Pack encodes a message whose topic has at most 255 bytes: one byte for the length of the topic, the topic, and the body.
func Pack(topic string, body []byte) []byte {
	return append(append([]byte{byte(len(topic))}, topic...), body...)
}

func unpack(from string, text []byte) (m Message, ok bool) {
	if len(text) == 0 || len(text) < 1+int(text[0]) {
		return m, false
	}
	end := 1 + int(text[0])
	return Message{From: logs.Sentence(from), Topic: string(text[1:end]), Body: text[end:]}, true
}

// IsInternal reports whether a topic belongs to one of nekton's own packages, such as lease.
func IsInternal(topic string) bool { return strings.HasPrefix(topic, "nekton/") }

// A Split has one resource for the application's topics and one for the internal topics, so application traffic cannot starve those.
type Split[T any] struct{ application, internal T }

// For returns the resource that a topic uses.
func (s Split[T]) For(topic string) T {
	if IsInternal(topic) {
		return s.internal
	}
	return s.application
}

// The error texts with which a node responds in place of a handler. Other releases compare them.
const (
	TooMany = "too many messages are waiting"
	TooLate = "the deadline of the request has passed"
)

// NoHandler returns the error text for a topic without a handler.
func NoHandler(topic string) string { return fmt.Sprintf("no handler for topic %q", topic) }

// isReservedText reports whether a caller would not take an error text for that of a handler.
func isReservedText(topic, text string) bool {
	switch text {
	case TooMany, TooLate, rpc.ErrAnother.Error(), NoHandler(topic):
		return true
	}
	return false
}
