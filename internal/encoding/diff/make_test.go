package diff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// A table has rows that differ mostly in one number, which is below limit.
type table struct {
	rows, limit int
	appendRow   func(b []byte, row, number int) []byte
}

func (tb table) encode(numbers []int) (b []byte) {
	for row, number := range numbers {
		b = tb.appendRow(b, row, number)
	}
	return b
}

func tables() map[string]table {
	return map[string]table{
		"small numbers": {2000, 4, func(b []byte, _, n int) []byte { return binary.BigEndian.AppendUint64(append(b, 0xd3), uint64(n)) }},
		"rare flags":    {16000, 33, func(b []byte, _, n int) []byte { return append(b, byte(n/32)) }},
		"varints":       {8000, 300, func(b []byte, _, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }},
		"JSON numbers":  {6000, 13, func(b []byte, _, n int) []byte { return fmt.Appendf(b, "%d,", n) }},
		"JSON flags":    {3000, 2, func(b []byte, _, n int) []byte { return fmt.Appendf(b, "%t,", n == 0) }},
		"JSON objects": {300, 2e4, func(b []byte, row, n int) []byte {
			return fmt.Appendf(b, `{"name":"volume-%d","used":%d,"state":"attached","medium":"ssd"},`, row, n)
		}},
		"nameless objects": {400, 20, func(b []byte, _, n int) []byte { return fmt.Appendf(b, `{"used":%d,"state":"attached"},`, n) }},
		"lines": {400, 1e6, func(b []byte, row, n int) []byte {
			return fmt.Appendf(b, "pool%d/disk-%08x = %06d\n", row%7, uint32(row)*2654435761, n)
		}},
	}
}

// In repetitive data, many wrong places match for a while. The search has to find its way back to the right one.
func TestAChangedRowCostsAFewBytes(t *testing.T) {
	const runs, maxPerRow = 20, 14
	for name, tb := range tables() {
		for _, changes := range []int{3, 30, 300} {
			rng := rand.New(rand.NewPCG(1, 2))
			numbers := make([]int, tb.rows)
			for row := range numbers {
				numbers[row] = rng.IntN(tb.limit)
			}
			base, total := tb.encode(numbers), 0
			for range runs {
				changed := slices.Clone(numbers)
				for _, row := range rng.Perm(tb.rows)[:changes] {
					for bytes.Equal(tb.appendRow(nil, row, changed[row]), tb.appendRow(nil, row, numbers[row])) {
						changed[row] = rng.IntN(tb.limit)
					}
				}
				value := tb.encode(changed)
				difference := Make(base, value, 2*len(value))
				if got, _ := Apply(base, difference); !bytes.Equal(got, value) {
					t.Fatalf("%s: the difference yields another value", name)
				}
				total += len(difference)
			}
			t.Logf("%s, %d changes: %d bytes", name, changes, total/runs)
			if total/runs > changes*maxPerRow {
				t.Errorf("%s: want at most %d bytes for each change", name, maxPerRow)
			}
		}
	}
}

// The throughput does not depend on the size.
func BenchmarkMakeOfTables(b *testing.B) {
	for name, tb := range tables() {
		for _, scale := range []int{1, 64} {
			numbers := make([]int, scale*tb.rows)
			for row := range numbers {
				numbers[row] = rand.IntN(tb.limit)
			}
			base := tb.encode(numbers)
			for _, every := range []int{100, 1} {
				for row := 0; row < len(numbers); row += every {
					numbers[row] = rand.IntN(tb.limit)
				}
				value := tb.encode(numbers)
				b.Run(fmt.Sprintf("%s/scale=%d/every=%d", name, scale, every), func(b *testing.B) {
					b.SetBytes(int64(len(value)))
					for range b.N {
						Make(base, value, len(value)/2)
					}
				})
			}
		}
	}
}
