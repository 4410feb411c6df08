package wirev1

import (
	"bytes"
	"compress/lzw"
	"io"
	"slices"
)

// A Packer compresses and decompresses messages, and reuses about 100 kB of buffers. The zero value is ready for use. It is not safe for
// concurrent use.
type Packer struct {
	in   *lzw.Writer
	out  *lzw.Reader
	text output
}

// An output is a buffer with a Flush method, which keeps package lzw from wrapping it in a bufio.Writer.
type output struct{ bytes.Buffer }

func (*output) Flush() error { return nil }

// Snappy is the alternative compression of Grafana's memberlist fork. The application supplies the implementation.
type Snappy interface {
	Compress(text []byte) []byte
	// Len returns the decompressed length that the header of packed declares.
	Len(packed []byte) (int, error)
	// Expand decompresses packed. It writes the result to into, which is large enough, and returns it.
	Expand(into, packed []byte) ([]byte, error)
}

// maxSnappy bounds Snappy's compression ratio: three bytes of input expand to at most 64.
const maxSnappy = 22

// Trim releases the reference to the last message, and frees the buffer if its capacity exceeds most bytes.
func (p *Packer) Trim(most int) {
	if p.out != nil {
		p.out.Reset(bytes.NewReader(nil), lzw.LSB, 8)
	}
	if p.text.Cap() > most {
		p.text.Buffer = bytes.Buffer{}
	}
}

// Compress appends the compressed form of a message to b. It uses LZW if snappy is nil.
//
//	09 │ Algo, 0: LZW, 1: snappy │ Buf
func (p *Packer) Compress(b, message []byte, snappy Snappy) []byte {
	if snappy != nil {
		b = appendInt(append(b, typeCompressed, 0x82), "Algo", 1)
		return appendBytes(b, "Buf", snappy.Compress(message))
	}
	p.text.Reset()
	if p.in == nil {
		p.in = lzw.NewWriter(&p.text, lzw.LSB, 8).(*lzw.Writer)
	} else {
		p.in.Reset(&p.text, lzw.LSB, 8)
	}
	p.in.Write(message) // writing to a bytes.Buffer cannot fail
	p.in.Close()
	b = appendInt(append(b, typeCompressed, 0x82), "Algo", 0)
	return appendBytes(b, "Buf", p.text.Bytes())
}

// Decompress appends the decompressed message to b, or returns [ErrTooLong] if it exceeds limit bytes. If room is not nil, Decompress calls
// it with the size before allocating, and returns its error.
func (p *Packer) Decompress(b, compressed []byte, limit int, snappy Snappy, room func(bytes int) error) ([]byte, error) {
	if len(compressed) == 0 || compressed[0] != typeCompressed {
		return b, ErrMalformed
	}
	r := reader{b: compressed[1:]}
	f := r.record()
	if r.bad || f.algo > 1 || f.algo == 1 && snappy == nil {
		return b, ErrMalformed
	}
	if f.algo == 1 {
		return expandSnappy(b, f.text, limit, snappy, room)
	}
	into := bytes.NewBuffer(b)
	if room != nil { // a first pass finds the size, so that memory is reserved and allocated only once
		n, err := p.expand(io.Discard, f.text, limit)
		if err == nil {
			err = room(n)
		}
		if err != nil {
			return b, err
		}
		into.Grow(n + bytes.MinRead)
	}
	if _, err := p.expand(into, f.text, limit); err != nil {
		return b, err
	}
	return into.Bytes(), nil
}

// expand decompresses LZW data to a writer, and returns the decompressed length.
func (p *Packer) expand(to io.Writer, packed []byte, limit int) (int, error) {
	if p.out == nil {
		p.out = lzw.NewReader(bytes.NewReader(packed), lzw.LSB, 8).(*lzw.Reader)
	} else {
		p.out.Reset(bytes.NewReader(packed), lzw.LSB, 8)
	}
	n, err := io.Copy(to, io.LimitReader(p.out, int64(limit)+1))
	switch {
	case err != nil:
		return 0, ErrMalformed
	case n > int64(limit):
		return 0, ErrTooLong
	}
	return int(n), nil
}

// expandSnappy appends decompressed Snappy data to b. The declared length is untrusted, and is checked before allocating.
func expandSnappy(b, packed []byte, limit int, snappy Snappy, room func(bytes int) error) ([]byte, error) {
	size, err := snappy.Len(packed)
	switch {
	case err != nil || size > maxSnappy*len(packed):
		return b, ErrMalformed
	case size > limit:
		return b, ErrTooLong
	}
	if room != nil {
		if err := room(size); err != nil {
			return b, err
		}
	}
	b = slices.Grow(b, size)
	text, err := snappy.Expand(b[len(b):len(b)+size], packed)
	if err != nil {
		return b, ErrMalformed
	}
	return append(b, text...), nil // text is already in place, so this only extends b
}
