package memberlist

import "github.com/golang/snappy"

// snappyCodec implements the optional Snappy compression of Grafana's fork.
type snappyCodec struct{}

func (snappyCodec) Compress(text []byte) []byte { return snappy.Encode(nil, text) }

func (snappyCodec) Len(packed []byte) (int, error) { return snappy.DecodedLen(packed) }

func (snappyCodec) Expand(into, packed []byte) ([]byte, error) { return snappy.Decode(into, packed) }
