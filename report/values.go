package report

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
)

// maxExact is the magnitude from which a float64 no longer identifies one integer.
const maxExact = 1 << 53

// UnmarshalJSON decodes a Member as package json would, except that integers in Values that a float64 cannot represent exactly, such
// as a timestamp in nanoseconds, become int64 or uint64.
func (m *Member) UnmarshalJSON(b []byte) error {
	type plain Member
	if err := json.Unmarshal(b, (*plain)(m)); err != nil || !hasLargeNumber(m.Values) {
		return err
	}
	var exact struct {
		Values map[string]any `json:"values"`
	}
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.UseNumber()
	if err := decoder.Decode(&exact); err != nil {
		return err
	}
	convertNumbers(exact.Values)
	m.Values = exact.Values
	return nil
}

func hasLargeNumber(value any) bool {
	switch v := value.(type) {
	case float64:
		return math.Abs(v) >= maxExact
	case []any:
		for _, element := range v {
			if hasLargeNumber(element) {
				return true
			}
		}
	case map[string]any:
		for _, element := range v {
			if hasLargeNumber(element) {
				return true
			}
		}
	}
	return false
}

// convertNumbers replaces each json.Number with a float64, or with an integer if it is a large one. Containers are changed in place.
func convertNumbers(value any) any {
	switch v := value.(type) {
	case json.Number:
		f, _ := v.Float64() // the first decoding has checked the range
		if math.Abs(f) < maxExact {
			return f
		}
		if i, err := v.Int64(); err == nil {
			return i
		}
		if u, err := strconv.ParseUint(v.String(), 10, 64); err == nil {
			return u
		}
		return f
	case []any:
		for i := range v {
			v[i] = convertNumbers(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = convertNumbers(v[key])
		}
	}
	return value
}
