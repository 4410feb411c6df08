package gobwire

import (
	"encoding/gob"
	"math/big"
	"reflect"
	"sync"
	"testing"
	"time"
)

// nested has every kind of reference that gob can decode.
type nested struct {
	Bytes  []byte
	Array  [1][]int
	Map    map[string][]int
	Next   *nested
	List   []nested
	Any    any
	Time   *time.Time
	Number *big.Int // it decodes itself, into unexported fields
}

func newNested() nested {
	at := time.Unix(1, 0).UTC()
	return nested{Bytes: []byte{1}, Array: [1][]int{{1}}, Map: map[string][]int{"a": {1}, "b": {2}}, Any: []int{1}, Time: &at}
}

func (n *nested) overwrite() {
	n.Bytes[0]++
	n.Array[0][0]++
	n.Map["a"][0]++
	delete(n.Map, "b")
	n.Any.([]int)[0]++
	*n.Time = time.Time{}
	if n.Number != nil {
		n.Number.Bits()[0]++
	}
}

func encodedOf(t *testing.T, value any) *Encoded {
	gob.Register(nested{})
	b, err := EncodeValue(value)
	if err != nil {
		t.Fatal(err)
	}
	return &Encoded{Bytes: b}
}

func TestReadersCannotChangeEachOthersValues(t *testing.T) {
	for _, number := range []*big.Int{nil, big.NewInt(7)} {
		next := newNested()
		next.Number = number
		want := newNested()
		want.Next = &next
		want.List = []nested{newNested()}
		e := encodedOf(t, want)
		var readers sync.WaitGroup
		for range 3 {
			readers.Go(func() {
				for range 3 {
					value, err := e.Decode(new(Decoders))
					if err != nil || !reflect.DeepEqual(value, want) {
						t.Errorf("read %+v, %v; want %+v", value, err, want)
						return
					}
					got := value.(nested)
					got.overwrite()
					got.Next.overwrite()
					got.List[0].overwrite()
				}
			})
		}
		readers.Wait()
	}
}

func TestOnlyCompactAndCopyableValuesAreKept(t *testing.T) {
	for _, tt := range []struct {
		name   string
		value  any
		isKept bool
	}{
		{"a string", "text", true},
		{"a number", 7, true},
		{"a struct with a time", newNested(), true},
		{"a type that decodes itself", nested{Number: big.NewInt(7)}, false},
		{"many empty structs", nested{List: make([]nested, 10_000)}, false},
	} {
		e := encodedOf(t, tt.value)
		if _, err := e.Decode(new(Decoders)); err != nil {
			t.Fatal(err)
		}
		if isKept := e.kept.Load() != nil; isKept != tt.isKept {
			t.Errorf("%s: kept %v, want %v", tt.name, isKept, tt.isKept)
		}
	}
}
