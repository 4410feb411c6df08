package codec

import (
	"errors"
	"sync"
	"testing"

	"github.com/vmihailenco/msgpack/v5"
)

type endpoint struct {
	Role    string  `msgpack:"role"`
	Host    string  `msgpack:"host"`
	Zone    string  `msgpack:"zone"`
	Version string  `msgpack:"version"`
	Port    int     `msgpack:"port"`
	Weight  int     `msgpack:"weight"`
	Ready   bool    `msgpack:"ready"`
	Load    float64 `msgpack:",omitempty"`
}

// Allocations stand for CPU time, because they do not depend on the machine.
func TestAStructCostsLittleMoreThanInMsgpack(t *testing.T) {
	b, err := Encode(endpoint{"frontend", "10.0.0.7", "zone-a", "1.24.3", 8080, 100, true, 0.25})
	if err != nil {
		t.Fatal(err)
	}
	theirs := testing.AllocsPerRun(100, func() { _ = msgpack.Unmarshal(b, new(endpoint)) })
	ours := testing.AllocsPerRun(100, func() { _, err = Decode[endpoint](b) })
	if err != nil || ours > 4*theirs {
		t.Errorf("Decode takes %v allocations, and msgpack %v: %v", ours, theirs, err)
	}
}

func TestConcurrentReadersShareTheFieldsOfAType(t *testing.T) {
	type narrow struct {
		Number int8 `msgpack:"n"`
	}
	type wide struct {
		Number int16 `msgpack:"n"`
	}
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			b, err := Encode(wide{300})
			if err != nil || get[wide](b) != nil || get[narrow](b) == nil {
				t.Errorf("300 has to fit only the wide field: %v", err)
			}
		})
	}
	readers.Wait()
}

func TestAnEmbeddedTagHidesNoFieldFromTheMemoryLimit(t *testing.T) {
	type Inner struct {
		Count int `msgpack:"Blocks"`
	}
	type outer struct {
		Blocks [][1 << 20]byte
		Inner
	}
	b, err := Encode(map[string]any{"Blocks": make([]any, MaxDecoded>>20+1)})
	if err != nil {
		t.Fatal(err)
	}
	if err := get[outer](b); !errors.Is(err, ErrTooLarge) {
		t.Errorf("the error is %v", err)
	}
}
