package gobwire

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/types"
)

// These types mirror those of libopenstorage/gossip, as a separate program would declare them.
type (
	otherID   string
	otherKey  string
	otherMeta struct {
		ClusterId     string
		GossipVersion string
		Id            otherID
		GenNumber     uint64
		LastUpdateTs  time.Time
	}
	otherInfo struct {
		Id                 otherID
		GenNumber          uint64
		LastUpdateTs       time.Time
		WaitForGenUpdateTs time.Time
		Status             uint8
		Value              map[otherKey]any
		QuorumMember       bool
		ClusterDomain      string
		Addr               string
	}
)

func encodeGob(t testing.TB, v any) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(v); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestAnotherProgramReadsOurMeta(t *testing.T) {
	zone := time.FixedZone("", 3600)
	info := types.NodeMetaInfo{
		ClusterId: "c", GossipVersion: "v1", Id: "7", GenNumber: 9, LastUpdateTs: captured().In(zone),
	}
	for _, bridge := range []string{"", "v2"} {
		b, err := EncodeMeta(Meta{info, bridge})
		if err != nil {
			t.Fatal(err)
		}
		var got otherMeta
		if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&got); err != nil {
			t.Fatal(err)
		}
		if want := (otherMeta{"c", "v1", "7", 9, captured()}); got != want {
			t.Errorf("it reads %+v, want %+v", got, want)
		}
		if m, err := DecodeMeta(b); err != nil || m.Id != "7" || m.Bridge != bridge {
			t.Errorf("we read %+v, %v, want bridge %q", m, err, bridge)
		}
	}
}

func TestOversizedMetaIsRejected(t *testing.T) {
	long := types.NodeMetaInfo{ClusterId: strings.Repeat("c", 255), Id: types.NodeId(strings.Repeat("n", 253))}
	if _, err := EncodeMeta(Meta{NodeMetaInfo: long}); err == nil || !strings.Contains(err.Error(), "limit 512") {
		t.Errorf("the error is %v", err)
	}
	if _, err := DecodeMeta(make([]byte, MaxMeta+1)); err == nil || !strings.Contains(err.Error(), "limit 512") {
		t.Errorf("the error is %v", err)
	}
}

func TestDecodeMetaSkipsUnknownFieldsAndRejectsMalformedInput(t *testing.T) {
	type shuffled struct { // the same fields in another order, and one that we do not have
		LastUpdateTs  time.Time
		Extra         []string
		Id            string
		GossipVersion string
	}
	if m, err := DecodeMeta(encodeGob(t, shuffled{captured(), []string{"x"}, "other", "v1"})); err != nil || m.Id != "other" ||
		m.GossipVersion != "v1" {
		t.Errorf("%+v, %v", m, err)
	}
	good := encodeGob(t, otherMeta{Id: "good"})
	for _, b := range [][]byte{
		encodeGob(t, struct{ Id int }{7}), encodeGob(t, "a string"),
		good[:len(good)-1], append(bytes.Clone(good), 0), append(bytes.Clone(good), good...), {}, {0}, {0xff}, {0x80},
		{0xf7, 1, 2, 3, 4, 5, 6, 7, 8, 9},
	} {
		if m, err := DecodeMeta(b); err == nil {
			t.Errorf("%x is %+v, %v", b, m, err)
		}
	}
}

func TestAnotherProgramReadsOurState(t *testing.T) {
	values := types.StoreMap{"int": -5, "strings": []string{"a", "b"}, "nil": nil, "": "empty key", "bytes": []byte{1}}
	b, err := EncodeState(types.NodeInfoMap{"7": {
		Id: "7", GenNumber: 3, LastUpdateTs: captured(), WaitForGenUpdateTs: captured(), Status: types.NODE_STATUS_UP,
		Value: values, QuorumMember: true, ClusterDomain: "d", Addr: "a:1",
	}})
	if err != nil {
		t.Fatal(err)
	}
	var got map[otherID]otherInfo
	if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&got); err != nil {
		t.Fatal(err)
	}
	want := otherInfo{"7", 3, captured(), captured(), 1, map[otherKey]any{}, true, "d", "a:1"}
	for k, v := range values {
		want.Value[otherKey(k)] = v
	}
	if !reflect.DeepEqual(got, map[otherID]otherInfo{"7": want}) {
		t.Errorf("it reads %+v, want %+v", got, want)
	}
}

// explosive panics in GobEncode or GobDecode.
type explosive struct{ OnDecode bool }

func (e explosive) GobEncode() ([]byte, error) {
	if !e.OnDecode {
		panic("bang")
	}
	return []byte{1}, nil
}
func (e *explosive) GobDecode([]byte) error { panic("bang") }

type registered struct {
	A int
	B []string
}

func register() { gob.Register(registered{}); gob.Register(explosive{}); gob.Register([]any{}) }

func TestAMalformedStateGivesNoPartialResult(t *testing.T) {
	register()
	type stranger struct{ A int }
	state := func(v any) []byte {
		return encodeGob(t, map[string]otherInfo{"7": {Id: "7", Value: map[otherKey]any{"k": v}}})
	}
	gob.RegisterName("gobwire.renamed", stranger{})
	unknown := bytes.ReplaceAll(state(stranger{1}), []byte("gobwire.renamed"), []byte("gobwire.unknown"))
	good := state("v")
	for name, c := range map[string]struct {
		state  []byte
		memory int
	}{
		"too large":            {good, 100},
		"truncated":            {good[:len(good)-1], 1 << 20},
		"empty":                {nil, 1 << 20},
		"another type":         {encodeGob(t, "text"), 1 << 20},
		"an unregistered type": {unknown, 1 << 20},
		"a value that panics":  {state(explosive{true}), 1 << 20},
	} {
		if nodes, err := DecodeState(c.state, c.memory); err == nil || nodes != nil {
			t.Errorf("%s: %v, %v", name, nodes, err)
		}
	}
	if _, err := EncodeState(types.NodeInfoMap{"7": {Value: types.StoreMap{"k": explosive{}}}}); err == nil {
		t.Error("a value that panics is encoded")
	}
}

func TestValuesRoundTrip(t *testing.T) {
	register()
	for _, v := range []any{
		nil, true, "x", 1, int8(-1), int16(2), int32(3), int64(-4), uint(5), uint8(6), uint16(7), uint32(8), uint64(1 << 63),
		float32(1.5), -2.5, complex64(1i), complex(1, 2), uintptr(9),
		[]bool{true}, []string{"a"}, []int{1}, []int8{1}, []int16{1}, []int32{1}, []int64{1}, []uint{1}, []byte{1, 2},
		[]uint16{1}, []uint32{1}, []uint64{1}, []float32{1}, []float64{1}, []complex64{1}, []complex128{1}, []uintptr{1},
		[]string(nil), registered{1, []string{"b"}}, []any{nil, 1, registered{2, nil}},
	} {
		b, err := EncodeValue(v)
		if err != nil {
			t.Errorf("%T: %v", v, err)
			continue
		}
		got, err := DecodeValue(b)
		if err != nil || !reflect.DeepEqual(got, v) {
			t.Errorf("%T %v comes out as %T %v, %v", v, v, got, got, err)
		}
		if _, err := EncodeState(types.NodeInfoMap{"7": {Value: types.StoreMap{"k": got}}}); err != nil {
			t.Errorf("%T cannot travel: %v", v, err)
		}
	}
}

func TestTheErrorNamesAnUnsupportedType(t *testing.T) {
	register()
	type unregistered struct{ A int }
	cycle := []any{nil}
	cycle[0] = cycle
	for _, v := range []any{
		unregistered{}, map[string]int{}, make(chan int), func() {}, (*int)(nil), []any{unregistered{}}, time.Second, explosive{}, cycle,
	} {
		if _, err := EncodeValue(v); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("%T", v)) {
			t.Errorf("%T: %v", v, err)
		}
	}
}

func TestABrokenValueIsAnError(t *testing.T) {
	register()
	explodes, err := EncodeValue(explosive{true})
	if err != nil {
		t.Fatal(err)
	}
	good, err := EncodeValue("x")
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range [][]byte{nil, {2}, explodes, good[:len(good)-1], append(good, 0)} {
		if v, err := DecodeValue(b); err == nil {
			t.Errorf("%x is %v, %v", b, v, err)
		}
	}
}

// For any input that DecodeMeta accepts, its result equals that of encoding/gob.
func FuzzMeta(f *testing.F) {
	for _, name := range []string{"meta-v1", "meta-v2"} {
		b, _ := load(f, name)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := DecodeMeta(b)
		if err != nil {
			return
		}
		var want types.NodeMetaInfo
		if err := gob.NewDecoder(bytes.NewReader(b)).Decode(&want); err != nil || !got.LastUpdateTs.Equal(want.LastUpdateTs) {
			t.Fatalf("gob says %+v, %v, and we %+v", want, err, got)
		}
		if got.LastUpdateTs = want.LastUpdateTs; got.NodeMetaInfo != want {
			t.Fatalf("gob says %+v, and we %+v", want, got)
		}
	})
}

func FuzzState(f *testing.F) {
	register()
	for _, name := range []string{"state-all-basic-kinds", "state-empty-values", "state-one-string"} {
		b, _ := load(f, name)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		nodes, err := DecodeState(b, 1<<20)
		if (err != nil) && nodes != nil {
			t.Fatalf("an error, %v, and %d nodes", err, len(nodes))
		}
		if err == nil {
			if _, err := EncodeState(nodes); err != nil && !strings.Contains(err.Error(), "nil pointer") {
				t.Fatalf("what was read cannot be written: %v", err)
			}
		}
	})
}

// No input makes gob panic.
func FuzzValue(f *testing.F) {
	registerChecked()
	for _, v := range []any{nil, "x", []string{"a"}, registered{1, []string{"b"}}, checkTree{Any: checkList{checkLeaf{1}}}} {
		b, err := EncodeValue(v)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		_, err := DecodeValue(b)
		if err != nil && strings.Contains(err.Error(), "panic: ") && !strings.Contains(err.Error(), "bang") {
			t.Fatal(err)
		}
	})
}
