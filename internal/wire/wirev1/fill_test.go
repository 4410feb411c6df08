package wirev1

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"
)

func TestFillAllocatesOnlyAsDataArrives(t *testing.T) {
	for _, c := range []struct{ announced, come, most int }{
		{1 << 20, 1 << 20, 1<<20 + 16<<10}, {40 << 20, 0, 32 << 10}, {40 << 20, 1 << 20, 5 << 20}, {0, 10, 0}, {7, 7, 1 << 10},
	} {
		into, text := new(bytes.Buffer), bytes.Repeat([]byte("tide "), c.come/5+1)[:c.come]
		err := Fill(into, iotest.HalfReader(bytes.NewReader(text)), int64(c.announced))
		want := text[:min(c.come, c.announced)]
		if (err == io.EOF) != (c.come < c.announced) || !bytes.Equal(into.Bytes(), want) || into.Cap() > c.most {
			t.Errorf("%d of %d bytes: there are %d in memory for %d, %v", c.come, c.announced, into.Len(), into.Cap(), err)
		}
	}
}
