package wirev1

import (
	"bytes"
	"io"
	"slices"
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
		if (err == io.ErrUnexpectedEOF) != (c.come < c.announced) || !bytes.Equal(into.Bytes(), want) || into.Cap() > c.most {
			t.Errorf("%d of %d bytes: there are %d in memory for %d, %v", c.come, c.announced, into.Len(), into.Cap(), err)
		}
	}
}

// A growthWatcher is a reader of endless data that records each capacity of the buffer that it fills.
type growthWatcher struct {
	into       *bytes.Buffer
	capacities []int
}

func (w *growthWatcher) Read(b []byte) (int, error) {
	w.capacities = slices.Compact(append(w.capacities, w.into.Cap()))
	return len(b), nil
}

func (w *growthWatcher) allocated() (sum int) {
	for _, capacity := range w.capacities {
		sum += capacity
	}
	return sum
}

func TestFillAllocatesAThirdMoreThanItReads(t *testing.T) {
	for size := initialSize; size < 5<<20; size += size / 7 {
		w := growthWatcher{into: bytes.NewBufferString("header")}
		if err := Fill(w.into, &w, int64(size)); err != nil || w.into.Len() != len("header")+size {
			t.Fatalf("read %d of %d bytes: %v", w.into.Len(), size, err)
		}
		if most := w.into.Len() * 4 / 3; w.allocated() > most {
			t.Errorf("%d bytes took buffers of %v, want at most %d in all", size, w.capacities, most)
		}
	}
}

func TestManySmallFillsShareFewAllocations(t *testing.T) {
	w := growthWatcher{into: new(bytes.Buffer)}
	for range 10_000 {
		if err := Fill(w.into, &w, 9); err != nil {
			t.Fatal(err)
		}
	}
	if w.allocated() > 4*w.into.Len() {
		t.Errorf("%d bytes took %d buffers with %d in all", w.into.Len(), len(w.capacities), w.allocated())
	}
}
