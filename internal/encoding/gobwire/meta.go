package gobwire

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"time"

	"github.com/nekton-go/nekton/types"
)

// MaxMeta is memberlist's size limit for node metadata, in bytes.
const MaxMeta = 512

// A Meta is a member's identity, sent as memberlist node metadata. It has the fields of libopenstorage/gossip, and Bridge, which that
// library ignores. For a member that runs both wire protocols, Bridge is its gossip version on nekton's protocol. Otherwise it is empty.
type Meta struct {
	types.NodeMetaInfo
	Bridge string
}

// bridgedMeta is the wire form of a Meta with Bridge set. It repeats the fields, because gob does not flatten embedded structs.
type bridgedMeta struct {
	ClusterId     string
	GossipVersion string
	Id            types.NodeId
	GenNumber     uint64
	LastUpdateTs  time.Time
	Bridge        string
}

// EncodeMeta encodes m. It returns an error if the result exceeds [MaxMeta].
func EncodeMeta(m Meta) ([]byte, error) {
	m.LastUpdateTs = m.LastUpdateTs.UTC() // UTC times encode to a fixed size
	var v any = m.NodeMetaInfo
	if m.Bridge != "" {
		v = bridgedMeta{m.ClusterId, m.GossipVersion, m.Id, m.GenNumber, m.LastUpdateTs, m.Bridge}
	}
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		return nil, fmt.Errorf("gobwire: meta: %w", err)
	}
	if b.Len() > MaxMeta {
		return nil, fmt.Errorf("gobwire: node metadata is %d bytes, limit %d", b.Len(), MaxMeta)
	}
	return b.Bytes(), nil
}

// DecodeMeta decodes node metadata. The result does not alias b.
func DecodeMeta(b []byte) (Meta, error) {
	if len(b) > MaxMeta {
		return Meta{}, fmt.Errorf("gobwire: node metadata is %d bytes, limit %d", len(b), MaxMeta)
	}
	var m bridgedMeta
	if _, err := new(Decoders).decode("meta", b, MaxValueMemory, &m); err != nil {
		return Meta{}, err
	}
	return Meta{types.NodeMetaInfo{
		ClusterId: m.ClusterId, GossipVersion: m.GossipVersion, Id: m.Id, GenNumber: m.GenNumber, LastUpdateTs: m.LastUpdateTs,
	}, m.Bridge}, nil
}
