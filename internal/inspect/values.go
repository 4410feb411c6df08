package inspect

import (
	"encoding/json"
	"fmt"
	"iter"

	"github.com/nekton-go/nekton/internal/inspect/pathlimits"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/report"
)

const (
	// MaxShown is the length at which the JSON of a value is cut in an answer. Bytes.
	MaxShown = 1 << 10
	// maxDecodedValue is the encoded length above which a value is not decoded for an answer; only its size is shown. Bytes.
	maxDecodedValue = 4 * MaxShown
	// valueBudget is what all values of one answer may cost together: their text, and their weight as measureJSON counts it. Bytes.
	valueBudget = 4 << 20
)

// A Value is a published value that has not been decoded yet.
type Value struct {
	Size   int // bytes that Decode would read
	Decode func() any
}

// AddValues adds the members' values to an answer, decoding only those that it shows. Each member gets an equal share of what is left
// of valueBudget. If that is not enough for all its values, the answer is marked as truncated.
func AddValues(a *report.Answer, valuesOf func(member string) iter.Seq2[string, Value]) {
	left := valueBudget
	for i := range a.Members {
		m := &a.Members[i]
		floor := left - left/(len(a.Members)-i)
		m.Values = map[string]any{}
		for key, value := range valuesOf(m.Name) {
			if left <= floor {
				a.Truncated = true
				break
			}
			shown, cost := shownForm(value)
			m.Values[key] = shown
			left -= len(key) + 2*elementWeight + cost
		}
	}
}

// shownForm returns a value in a form that JSON can express, cut to MaxShown, and its cost against valueBudget.
func shownForm(v Value) (shown any, cost int) {
	if v.Size > maxDecodedValue {
		text := fmt.Sprintf("… (%d bytes)", v.Size)
		return text, len(text)
	}
	shown = v.Decode()
	b, err := json.Marshal(shown)
	if err != nil { // such as NaN
		text := fmt.Sprint(shown)
		return logs.Cut(text, MaxShown), v.Size + len(text)
	}
	_, weight := measureJSON(b, nestedDepth)
	if len(b) > MaxShown {
		shown = logs.Cut(string(b), MaxShown)
	}
	return shown, max(v.Size, len(b)) + weight
}

// maxExcerpt limits the keys and values that an Excerpt keeps. Bytes.
const maxExcerpt = 64 << 10

// ExcerptLifetime is how long an Excerpt is needed: for as long as the failure is reported.
const ExcerptLifetime = pathlimits.RecentFailure

// An Excerpt is what queries show of a failed member's metadata. It is kept for longer than the metadata itself, as the evidence of which
// members can replace the failed one.
type Excerpt map[string]Value

// NewExcerpt keeps the values that an answer would decode, and the sizes of the others.
func NewExcerpt(values iter.Seq2[string, Value]) Excerpt {
	excerpt := Excerpt{}
	room := maxExcerpt
	for key, v := range values {
		room -= len(key) + elementWeight
		if v.Size > maxDecodedValue {
			v.Decode = nil
		} else {
			room -= v.Size
		}
		if room < 0 {
			break
		}
		excerpt[key] = v
	}
	return excerpt
}
