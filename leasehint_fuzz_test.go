package nekton

import (
	"testing"

	"github.com/nekton-go/nekton/internal/codec"
)

// Whatever a member publishes under the key of a lease, it yields a hint for that lease and that member, or none.
func FuzzDecodeHint(f *testing.F) {
	for _, value := range []any{announcement{"job", 7}, announcement{"another", 7}, "job", nil, map[string]any{"Lease": "job", "Token": "7"}} {
		b, _ := codec.Encode(value)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		key := hintKey("job")
		hint, ok := decodeHint(Member{Name: "a", values: published(map[string][]byte{string(key): b})}, key)
		if ok && (hint.Lease != "job" || hint.Holder != "a") {
			t.Errorf("the hint is %+v", hint)
		}
	})
}
