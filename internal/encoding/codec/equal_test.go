package codec

import (
	"fmt"
	"testing"
)

func TestEqualDecodesNoValuesThatDiffer(t *testing.T) {
	type state struct {
		Sizes []int64
		Used  map[string]int64
	}
	encode := func(change func(*state)) []byte {
		s := state{Used: map[string]int64{}}
		for i := range int64(200) {
			s.Sizes = append(s.Sizes, i)
			s.Used[fmt.Sprint("volume-", i)] = i
		}
		change(&s)
		b, err := Encode(s)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	before := encode(func(*state) {})
	if !Equal(before, encode(func(*state) {})) {
		t.Error("the order of a map's entries counts")
	}
	for name, change := range map[string]func(*state){
		"another number":         func(s *state) { s.Sizes[7]++ },
		"another length":         func(s *state) { s.Sizes = s.Sizes[1:] },
		"swapped bytes":          func(s *state) { s.Sizes[1] <<= 8 },
		"swapped elements":       func(s *state) { s.Sizes[1], s.Sizes[2] = 2, 1 },
		"swapped values of keys": func(s *state) { s.Used["volume-1"], s.Used["volume-2"] = 2, 1 },
	} {
		after := encode(change)
		if allocs := testing.AllocsPerRun(1, func() { Equal(before, after) }); Equal(before, after) || allocs > 20 {
			t.Errorf("%s: equal is %v, after %v allocations", name, Equal(before, after), allocs)
		}
	}
}
