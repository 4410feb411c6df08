package logs

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
)

// Snapshots returns a Logger that records values as they are at the time of the call, for a Logger that writes them later. It calls the
// values' methods, so it must not be used with a lock held.
//
// A value keeps its type if it can be copied, because handlers may format or redact by type. Otherwise it is formatted at once.
func Snapshots(to *slog.Logger) *slog.Logger { return slog.New(snapshots{to.Handler()}) }

type snapshots struct{ slog.Handler }

func (h snapshots) Handle(ctx context.Context, r slog.Record) error {
	fixed := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	r.Attrs(func(a slog.Attr) bool { fixed.AddAttrs(snapshot(a)); return true })
	return h.Handler.Handle(ctx, fixed)
}

func (h snapshots) WithAttrs(attrs []slog.Attr) slog.Handler {
	return snapshots{h.Handler.WithAttrs(snapshotAll(attrs))}
}

func (h snapshots) WithGroup(name string) slog.Handler { return snapshots{h.Handler.WithGroup(name)} }

func snapshotAll(attrs []slog.Attr) []slog.Attr {
	fixed := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		fixed[i] = snapshot(a)
	}
	return fixed
}

func snapshot(a slog.Attr) slog.Attr {
	a.Value = a.Value.Resolve()
	switch a.Value.Kind() {
	case slog.KindGroup:
		a.Value = slog.GroupValue(snapshotAll(a.Value.Group())...)
	case slog.KindAny:
		value := a.Value.Any()
		if !detach(reflect.ValueOf(&value).Elem(), maxDepth) {
			value = format(a.Value.Any())
		}
		a.Value = slog.AnyValue(value)
	}
	return a
}

// maxDepth is how many levels of a value are copied. It ends the copy of a value that contains itself.
const maxDepth = 32

// detach replaces the maps and slices in v by copies, and reports whether v then shares no memory with the original. It does not follow
// pointers or change unexported fields, since what they refer to may be guarded by a lock.
func detach(v reflect.Value, depth int) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.UnsafePointer, reflect.Chan, reflect.Func:
		return v.IsNil()
	case reflect.Interface, reflect.Map, reflect.Slice:
		return v.IsNil() || depth > 0 && v.CanSet() && replaceByCopy(v, depth-1)
	case reflect.Array:
		return detachEach(v.Len(), v.Index, depth)
	case reflect.Struct:
		return detachEach(v.NumField(), v.Field, depth)
	}
	return true
}

func detachEach(n int, part func(int) reflect.Value, depth int) bool {
	for i := range n {
		if !detach(part(i), depth) {
			return false
		}
	}
	return true
}

// replaceByCopy is detach for an interface, a map or a slice.
func replaceByCopy(v reflect.Value, depth int) bool {
	ok := true
	copyOf := func(part reflect.Value) reflect.Value {
		c := reflect.New(part.Type()).Elem()
		c.Set(part)
		ok = ok && detach(c, depth)
		return c
	}
	switch v.Kind() {
	case reflect.Interface:
		v.Set(copyOf(v.Elem()))
	case reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		ok = detachEach(v.Len(), v.Index, depth)
	case reflect.Map:
		m := reflect.MakeMapWithSize(v.Type(), v.Len())
		for entry := v.MapRange(); entry.Next(); {
			m.SetMapIndex(copyOf(entry.Key()), copyOf(entry.Value()))
		}
		v.Set(m)
	}
	return ok
}

// A formatted value is what slog's text and JSON handlers would have written.
type formatted struct {
	text    string
	json    []byte
	jsonErr error
}

func (f formatted) String() string               { return f.text }
func (f formatted) MarshalJSON() ([]byte, error) { return f.json, f.jsonErr }

// A formattedError still matches the original in errors.Is and errors.As.
type formattedError struct {
	formatted
	err error
}

func (f formattedError) Error() string { return f.text }
func (f formattedError) Unwrap() error { return f.err }

func format(value any) (result any) {
	defer func() {
		if p := recover(); p != nil { // as slog's handlers do
			result = fmt.Sprintf("!PANIC: %v", p)
		}
	}()
	var f formatted
	err, isError := value.(error)
	if _, marshals := value.(json.Marshaler); isError && !marshals {
		f.json, f.jsonErr = json.Marshal(err.Error())
	} else {
		f.json, f.jsonErr = json.Marshal(value)
	}
	if f.jsonErr != nil && strings.Contains(f.jsonErr.Error(), "encountered a cycle") { // package fmt could overflow the stack
		return "!ERROR:" + f.jsonErr.Error()
	}
	if m, ok := value.(encoding.TextMarshaler); ok {
		text, err := m.MarshalText()
		if err != nil {
			return "!ERROR:" + err.Error()
		}
		f.text = string(text)
	} else {
		f.text = fmt.Sprintf("%+v", value)
	}
	if isError {
		return formattedError{f, err}
	}
	return f
}
