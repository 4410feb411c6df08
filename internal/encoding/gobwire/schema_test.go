package gobwire

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"reflect"
	"testing"
)

func TestKnownDefinitionsAreNotCheckedAgain(t *testing.T) {
	var ds Decoders
	if _, err := ds.DecodeValue(mustEncodeValue(t, mixedRecord(1))); err != nil {
		t.Fatal(err)
	}
	next := mustEncodeValue(t, mixedRecord(2))
	plain := testing.AllocsPerRun(5, func() { check(next, MaxValueMemory) })
	if cached := testing.AllocsPerRun(5, func() { ds.check(next, MaxValueMemory) }); cached > plain/4 {
		t.Errorf("the check allocates %v times, and %v without the cache", cached, plain)
	}
}

// sharedStreams returns pairs of streams, of which the second begins with the definitions of the first.
func sharedStreams(t testing.TB) (pairs [][2][]byte) {
	registerChecked()
	random := rand.New(rand.NewPCG(1, 2))
	values := []any{mixedRecord(1), checkTree{Name: "n"}, "a text, which needs no definitions"}
	for range 20 {
		values = append(values, checkTree{Any: anyValue(random, 3)})
	}
	for _, v := range values {
		b, err := EncodeValue(v)
		if err != nil {
			t.Fatal(err)
		}
		pairs = append(pairs, [2][]byte{b, b})
	}

	// The value of this stream defines a further type inside its interface, and ends in the same message.
	plain, _ := EncodeValue(checkTree{Name: "n"})
	definitions, _ := cutLastMessage(plain)
	const sliceOfInts = "\xfe\x07\xcf\x02\x02\x04\x00\x00" // type 1000
	value := "\x10\x00\x05[]int" + sliceOfInts + "\x00\xfe\x07\xd0\x03\x00\x01\x02"
	extended := appendMessage(bytes.Clone(definitions), []byte(value))
	if _, ok := check(extended, MaxValueMemory); !ok {
		t.Fatal("the stream with a further type is malformed")
	}
	return append(pairs, [2][]byte{plain, extended})
}

// The check that skips known definitions has the same verdict, output and memory estimate as the plain one, and leaves its cache unchanged.
func FuzzCachedCheck(f *testing.F) {
	for _, pair := range sharedStreams(f) {
		safe, _ := check(pair[1], MaxValueMemory)
		for _, memory := range []int{MaxValueMemory, safe.memory, safe.memory - 1, safe.schema.cost - 1} {
			f.Add(pair[0], pair[1], uint32(max(memory, 0)))
		}
	}
	f.Fuzz(func(t *testing.T, earlier, later []byte, budget uint32) {
		// gob never sees the earlier stream, so that the cache also gets definitions that gob would reject.
		first, ok := check(earlier, MaxValueMemory)
		if !ok {
			return
		}
		var ds Decoders
		ds.put(&decoder{definitions: string(first.definitions), schema: first.schema})
		cached := maps.Clone(first.schema.types)

		memory := int(min(budget, MaxValueMemory))
		_, laterValue := cutLastMessage(later)
		for _, b := range [][]byte{later, append(bytes.Clone(first.definitions), laterValue...)} {
			input := bytes.Clone(b)
			want, wantOK := check(b, memory)
			got, gotOK := ds.check(b, memory)
			if gotOK != wantOK || !bytes.Equal(got.bytes(), want.bytes()) || got.memory != want.memory {
				t.Fatalf("with the cache, the result is %v, %v, and without it %v, %v", got, gotOK, want, wantOK)
			}
			if !reflect.DeepEqual(got.schema, want.schema) {
				t.Fatalf("with the cache, the schema is %v, and without it %v", got.schema, want.schema)
			}
			if !bytes.Equal(b, input) || !reflect.DeepEqual(first.schema.types, cached) {
				t.Fatal("the check has changed its input or its cache")
			}
		}
	})
}
