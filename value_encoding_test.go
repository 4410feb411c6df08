package nekton

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nekton-go/nekton/internal/encoding/codec"
	"github.com/nekton-go/nekton/internal/engine/requests"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// published is what a member shows that publishes encoded values.
func published(values map[string][]byte) store.Map {
	s, err := store.New(store.Config{Self: "a"})
	for key, value := range values {
		err = cmp.Or(err, s.Set(time.Now(), types.StoreKey(key), value))
	}
	if err != nil {
		panic(err)
	}
	return s.Map("a")
}

// A member that publishes text without encoding it shows text, and not the number of its first letter.
func TestTextThatIsNotEncodedIsNoNumber(t *testing.T) {
	m := Member{Name: "a", values: published(map[string][]byte{"colour": []byte("blue")})}
	if got, err := Get[int](m, "colour"); err == nil {
		t.Errorf("blue is read as %v", got)
	}
	if got, ok := m.Values()["colour"].([]byte); !ok || string(got) != "blue" {
		t.Errorf("blue is shown as %v", m.Values()["colour"])
	} else if clear(got); string(m.Values()["colour"].([]byte)) != "blue" {
		t.Error("who writes to a value changes that of the node")
	}
	if _, err := Get[any](m, "colour"); !strings.Contains(fmt.Sprint(err), `cannot decode "colour" of a as interface {}: `) {
		t.Error(err)
	}
}

func TestAValueThatWouldTakeTooMuchMemoryIsTooLarge(t *testing.T) {
	m := Member{Name: "a", values: published(map[string][]byte{"key": []byte("\x92\xc0\xc0")})} // a list of two nils
	if _, err := Get[[][codec.MaxDecoded]byte](m, "key"); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestGetOfAScalarTakesTwoAllocations(t *testing.T) {
	type role string
	checkGetAllocations(t, "10.0.0.7:8080")
	checkGetAllocations(t, role("primary"))
	checkGetAllocations(t, -70_000)
	checkGetAllocations(t, time.Hour)
	checkGetAllocations(t, 0.25)
	checkGetAllocations(t, true)
}

func checkGetAllocations[T comparable](t *testing.T, want T) {
	b, _ := codec.Encode(want)
	m := Member{Name: "a", values: published(map[string][]byte{"key": b})}
	allocations := testing.AllocsPerRun(1000, func() {
		if got, err := Get[T](m, "key"); got != want {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	})
	if allocations > 2 {
		t.Errorf("Get[%T] takes %v allocations", want, allocations)
	}
}

// docs/reference/limits.md states these limits.
func TestTheLimitsStandOnThePage(t *testing.T) {
	page, err := os.ReadFile("docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		fmt.Sprintf("any other type | %d MiB |", MaxValue>>20),
		fmt.Sprintf("| Memory of a decoded value | %d MiB |", codec.MaxDecoded>>20),
		fmt.Sprintf("| Requests queued for all handlers | %d MiB or", requests.MaxWaitingBytes>>20),
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("docs/reference/limits.md does not say %q", want)
		}
	}
}

// A program can read whatever other members publish without a panic.
func FuzzWhatMembersSend(f *testing.F) {
	f.Add([]byte("\x82\xa1a\x93\x01\xc0\xcb\x3f\xf0\x00\x00\x00\x00\x00\x00\xa1b\x81\x01\xc4\x01x")) // a map, with a list and another map
	f.Add([]byte("\x81\x91\x01\xcb\x7f\xf8\x00\x00\x00\x00\x00\x01"))                                // a map of a list to NaN
	f.Fuzz(func(t *testing.T, b []byte) {
		m := Member{Name: "a", values: published(map[string][]byte{"key": b})}
		if values := m.Values(); len(values) != 1 {
			t.Errorf("%d values of one", len(values))
		}
		_, _ = Get[map[string]any](m, "key")
		_, _ = Get[map[any]any](m, "key")
		if _, err := json.Marshal(m); err != nil {
			t.Error(err)
		}
	})
}
