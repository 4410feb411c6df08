package hints

import (
	"testing"

	"github.com/nekton-go/nekton/internal/encoding/codec"
)

// Whatever a member publishes under the key of a lease, it yields an announcement of that lease, or none.
func FuzzDecodeHint(f *testing.F) {
	for _, value := range []any{announcement{"job", 7}, announcement{"another", 7}, "job", nil, map[string]any{"Lease": "job", "Token": "7"}} {
		b, _ := codec.Encode(value)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if a, ok := decode(keyOf("job"), b); ok && a.Lease != "job" {
			t.Errorf("the announcement is %+v", a)
		}
	})
}
