package gobwire

import (
	"bytes"
	"encoding/gob"
	"sync"
)

// Decoders keeps gob's decoders for further values with the same type definitions, because checking and compiling the definitions takes
// longer than decoding a value. The zero value is ready to use, and safe for concurrent use.
type Decoders struct {
	mu   sync.Mutex
	idle map[string]*decoder // by the definitions that they have read
}

const (
	// maxDecoders limits the idle decoders. Processes that have numbered their types differently need one each.
	maxDecoders = 32

	// A decoder retains its compiled definitions and its latest value, so it is dropped if either has more bytes than this.
	maxKeptDefinitions = 8 << 10
	maxKeptValue       = 64 << 10
)

type decoder struct {
	*gob.Decoder
	input       bytes.Reader
	definitions string
	schema      schema // It is immutable, so it can be read while another goroutine uses the decoder.
}

// DecodeValue is like the function [DecodeValue].
func (ds *Decoders) DecodeValue(b []byte) (v any, err error) {
	_, err = ds.decode("value", b, MaxValueMemory, &v)
	return v, err
}

// check has the result of the function check. It skips the type definitions if they are, byte for byte, those of an idle decoder.
func (ds *Decoders) check(b []byte, memory int) (safe stream, ok bool) {
	definitions, rest := cutLastMessage(b)
	ds.mu.Lock()
	d := ds.idle[string(definitions)]
	ds.mu.Unlock()
	if d == nil {
		return check(b, memory)
	}
	return checkAfter(definitions, d.schema, rest, memory)
}

// decodeChecked decodes a stream into out. It holds no lock meanwhile, since gob may call the application's decoders.
func (ds *Decoders) decodeChecked(s stream, out any) error {
	d := ds.take(s.definitions)
	if d == nil {
		d = &decoder{definitions: string(s.definitions), schema: s.schema}
		d.Decoder = gob.NewDecoder(&d.input)
		d.input.Reset(s.bytes())
	} else {
		d.input.Reset(appendMessage(nil, s.value))
	}
	if err := d.Decode(out); err != nil {
		return err // the decoder is dropped, because its state is unknown
	}
	if len(s.definitions) <= maxKeptDefinitions && len(s.value) <= maxKeptValue {
		d.input.Reset(nil)
		ds.put(d)
	}
	return nil
}

func (ds *Decoders) take(definitions []byte) *decoder {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	d := ds.idle[string(definitions)]
	if d != nil {
		delete(ds.idle, d.definitions)
	}
	return d
}

func (ds *Decoders) put(d *decoder) {
	ds.mu.Lock()
	defer ds.mu.Unlock()
	if ds.idle == nil || len(ds.idle) == maxDecoders {
		ds.idle = map[string]*decoder{}
	}
	ds.idle[d.definitions] = d
}
