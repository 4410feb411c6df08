package gobwire

import (
	"fmt"

	"github.com/nekton-go/nekton/types"
)

// EncodeState encodes the metadata of all nodes as the user state of a push-pull.
func EncodeState(nodes types.NodeInfoMap) ([]byte, error) {
	b, err := encode(&nodes)
	if err != nil {
		return nil, fmt.Errorf("gobwire: state: %w", err)
	}
	return b, nil
}

// DecodeState decodes the user state of a push-pull. memory limits the decoded size in bytes. The result does not alias b, and is nil after
// an error.
func DecodeState(b []byte, memory int) (types.NodeInfoMap, error) {
	var nodes types.NodeInfoMap
	if _, err := new(Decoders).decode("state", b, memory, &nodes); err != nil {
		return nil, err
	}
	return nodes, nil
}
