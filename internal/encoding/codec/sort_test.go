package codec

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/nekton-go/nekton/internal/test/heartbeat"
)

func encodeBothWays(t *testing.T, value any) (sorted, plain []byte) {
	t.Helper()
	sorted, err := Encode(value)
	plain, plainErr := msgpack.Marshal(value)
	if err := errors.Join(err, plainErr); err != nil {
		t.Fatal(err)
	}
	return sorted, plain
}

func TestALargeValueWithMapsHasOneEncoding(t *testing.T) {
	r := heartbeat.New(1, 1, heartbeat.UsualDisks)
	type inner struct {
		Disks any `msgpack:"d"`
	}
	type asArray struct {
		_msgpack struct{} `msgpack:",as_array"`
		Disks    map[string]heartbeat.Disk
	}
	for name, value := range map[string]any{
		"a struct":            r,
		"pointers in a slice": []*heartbeat.Record{&r, nil},
		"integer keys":        map[int]any{1: r, 2: r.Details, 300: nil},
		"an embedded struct":  struct{ inner }{inner{r.Disks}},
		"a struct as array":   asArray{struct{}{}, r.Disks},
	} {
		first, plain := encodeBothWays(t, value)
		if second, _ := encodeBothWays(t, value); !bytes.Equal(first, second) {
			t.Errorf("%s: two encodings differ", name)
		}
		if !Equal(first, plain) {
			t.Errorf("%s: sorting has changed the value", name)
		}
	}
}

// A rawMap is a map type with a custom encoder, which writes the bytes under the key "raw".
type rawMap map[string]string

func (m rawMap) MarshalMsgpack() ([]byte, error) { return []byte(m["raw"]), nil }

func TestOnlyGoMapsAreSorted(t *testing.T) {
	const descending = "\x82\xa1z\x01\xa1a\x02"
	padding := strings.Repeat("x", 2000)
	for name, value := range map[string]any{
		"a struct":               struct{ Z, A string }{"", padding},
		"a raw message":          []any{padding, msgpack.RawMessage(descending)},
		"a custom encoder":       []any{padding, rawMap{"raw": descending, "": ""}},
		"several values for one": []any{padding, rawMap{"raw": "\x01" + descending}, map[bool]bool{}},
	} {
		if sorted, plain := encodeBothWays(t, value); !bytes.Equal(sorted, plain) {
			t.Errorf("%s has another encoding", name)
		}
	}
}
