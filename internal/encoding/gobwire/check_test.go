package gobwire

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/test/testkit"
	"github.com/nekton-go/nekton/types"
)

// These types cover every form of nesting and recursion that gob supports.
type (
	checkTree struct {
		Name  string
		Sub   []checkTree
		ByKey map[string]*checkTree
		Any   any
		Raw   [3]int16
		When  time.Time
		After string
	}
	checkLeaf struct{ X complex128 }
	checkList []any
	checkMap  map[any]any
)

func registerChecked() {
	register()
	gob.Register(checkTree{})
	gob.Register(checkLeaf{})
	gob.Register(checkList{})
	gob.Register(checkMap{})
	gob.Register(time.Time{})
}

// anyValue returns a random value of a registered type.
func anyValue(r *rand.Rand, depth int) any {
	n := 12
	if depth == 0 {
		n = 8
	}
	switch r.IntN(n) {
	case 0:
		return nil
	case 1:
		return r.IntN(1000) - 500
	case 2:
		return []string{"a", ""}[:r.IntN(3)]
	case 3:
		return checkLeaf{complex(r.Float64(), 0)}
	case 4:
		return make([]byte, r.IntN(300))
	case 5:
		return captured()
	case 6:
		return []float32{r.Float32()}
	case 7:
		return r.Uint64()
	case 8:
		return checkList{anyValue(r, depth-1), anyValue(r, depth-1)}
	case 9:
		return checkMap{"k": anyValue(r, depth-1), r.IntN(9): anyValue(r, depth-1)}
	case 10:
		return []any{anyValue(r, depth-1)}
	}
	return checkTree{
		Name: "n", Sub: make([]checkTree, r.IntN(3)), ByKey: map[string]*checkTree{"x": {Any: anyValue(r, 0)}},
		Any: anyValue(r, 0), Raw: [3]int16{1, 0, -1}, When: captured(), After: "all",
	}
}

func TestTheRewrittenStreamDecodesToTheSameValue(t *testing.T) {
	testkit.SkipIfShort(t)
	registerChecked()
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 2000 {
		nodes := types.NodeInfoMap{}
		for _, id := range []types.NodeId{"a", "b", "c"}[:r.IntN(4)] {
			values := types.StoreMap{}
			for _, key := range []types.StoreKey{"x", "y", "z"}[:r.IntN(4)] {
				values[key] = anyValue(r, 4)
			}
			nodes[id] = types.NodeInfo{Id: id, LastUpdateTs: captured(), Value: values}
		}
		b, err := EncodeState(nodes)
		if err != nil {
			t.Fatal(err)
		}
		var want types.NodeInfoMap
		if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&want); err != nil {
			t.Fatal(err)
		}
		if got, err := DecodeState(b, 1<<20); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("state %d, of %d bytes, is %v, %v; want %v", i, len(b), got, err, want)
		}
	}
	for _, name := range []string{"meta-v1", "state-all-basic-kinds", "state-empty-values", "state-one-string"} {
		if b, _ := load(t, name); !passes(b) {
			t.Errorf("%s does not pass", name)
		}
	}
}

func passes(b []byte) bool { _, ok := check(b, 1<<20); return ok }

// Gob defines a type at its first use. Without the rewrite, it misparses a definition inside an interface field that the receiver skips.
func TestAnUnknownInterfaceFieldIsSkipped(t *testing.T) {
	registerChecked()
	b, err := EncodeValue(checkTree{Name: "n", Any: checkList{checkList{checkLeaf{1}}}, After: "all"})
	if err != nil {
		t.Fatal(err)
	}
	got, err := DecodeValue(bytes.Replace(b, []byte("\x03Any"), []byte("\x03New"), 1))
	if want := (checkTree{Name: "n", After: "all"}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("it is %+v, %v", got, err)
	}
}

// An empty string needs one byte on the wire, but 16 in memory.
func TestValuesOverTheMemoryLimitAreRejected(t *testing.T) {
	testkit.SkipIfShort(t)
	many := make([]string, MaxValueMemory/16)
	state, err := EncodeState(types.NodeInfoMap{"a": {Value: types.StoreMap{"k": many}}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := DecodeState(state, MaxValueMemory); err == nil {
		t.Errorf("a state of %d bytes is read", len(state))
	}
	if _, err := EncodeValue(many); err == nil {
		t.Error("it can be published")
	}
	if b, err := EncodeValue(many[:1<<20]); err != nil {
		t.Errorf("a MiB of them cannot: %v", err)
	} else if v, err := DecodeValue(b); err != nil || len(v.([]string)) != 1<<20 {
		t.Errorf("a MiB of them cannot be read: %v", err)
	}
}

// A 300-byte input that declares 100 million map entries would make gob allocate gigabytes.
func TestAnOversizedCountIsRejectedBeforeDecoding(t *testing.T) {
	b, _ := load(t, "state-one-string")
	at := bytes.Index(b, []byte("\x00\x01\x06node-7"))
	if at < 0 {
		t.Fatal("the vector has changed")
	}
	hostile := append(append(bytes.Clone(b[:at+1]), 0xfc, 0x06, 0x6e, 0x6f, 0x64), b[at+2:]...)
	hostile[bytes.LastIndex(b[:at], []byte("\xff\x88"))-1] += 4 // the length of the message
	if passes(hostile) {
		t.Error("it passes")
	}
	if nodes, err := DecodeState(hostile, 1<<20); err == nil {
		t.Errorf("it is %v", nodes)
	}
}

func TestDeepNestingIsRejected(t *testing.T) {
	register()
	nested := func(depth int) []byte {
		var v any = 1
		for range depth {
			v = []any{v}
		}
		b, err := EncodeState(types.NodeInfoMap{"a": {Value: types.StoreMap{"k": v}}})
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	if b := nested(50); !passes(b) {
		t.Error("fifty levels do not pass")
	}
	if _, err := DecodeState(nested(200), 1<<20); err == nil {
		t.Error("two hundred levels pass")
	}
}

func TestCorruptStatesDoNotHangTheDecoder(t *testing.T) {
	registerChecked()
	r := rand.New(rand.NewPCG(3, 4))
	for _, name := range []string{"state-all-basic-kinds", "state-one-string"} {
		b, _ := load(t, name)
		for range 3000 {
			c := bytes.Clone(b)
			for range 1 + r.IntN(4) {
				c[r.IntN(len(c))] = byte(r.IntN(256))
			}
			_, _ = DecodeState(c, 1<<16) // if this hangs, the test times out
		}
	}
}

func BenchmarkCheckStateOf1000(b *testing.B) {
	state, err := EncodeState(thousand())
	if err != nil {
		b.Fatal(err)
	}
	b.SetBytes(int64(len(state)))
	b.ReportAllocs()
	for b.Loop() {
		if _, ok := check(state, 1<<30); !ok {
			b.Fatal("does not pass")
		}
	}
}
