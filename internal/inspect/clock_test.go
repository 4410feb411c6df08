package inspect

import (
	"reflect"
	"testing"
	"time"
	"unsafe"

	"github.com/nekton-go/nekton/report"
)

// stepped returns a time with another wall clock and the same monotonic one, which package time offers no way to make.
func stepped(t *testing.T, at time.Time, step time.Duration) time.Time {
	const nanosecondBits = 30
	moved := at
	wall := at.Round(0).Add(step)
	seconds := wall.Unix() - at.Unix()
	*(*int64)(unsafe.Pointer(&moved)) += seconds<<nanosecondBits + int64(wall.Nanosecond()-at.Nanosecond())
	if moved.Sub(at) != 0 || moved.Round(0).Sub(at) != step {
		t.Fatal("the layout of time.Time has changed")
	}
	return moved
}

// timesIn gives each slice within a value one element, and collects all times by their paths.
func timesIn(v reflect.Value, path string, found map[string]*time.Time) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		found[path] = v.Addr().Interface().(*time.Time)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		timesIn(v.Index(0), path, found)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			timesIn(v.Field(i), path+"."+v.Type().Field(i).Name, found)
		}
	}
}

func TestAllAgesInAnAnswerSurviveAClockStep(t *testing.T) {
	for _, step := range []time.Duration{0, time.Second, 2 * time.Hour, -2 * time.Hour} {
		var a report.Answer
		event, times := time.Now(), map[string]*time.Time{}
		timesIn(reflect.ValueOf(&a).Elem(), "Answer", times)
		delete(times, "Answer.Time")
		for _, at := range times {
			*at = event
		}
		a.Time = stepped(t, event.Add(time.Minute), step)
		alignTimes(&a)
		for path, at := range times {
			if age := a.Time.Round(0).Sub(*at); age != time.Minute {
				t.Errorf("after a step of %v, %s is %v old, want a minute", step, path, age)
			}
		}
		if got := OnClockOf(a.Time, time.Time{}); !got.IsZero() {
			t.Errorf("after a step of %v, the zero time becomes %v", step, got)
		}
	}
}

// The two clocks are read one after the other, so their difference varies a little from call to call.
func TestAnEventKeepsItsTimeAfterAClockStep(t *testing.T) {
	for _, step := range []time.Duration{0, minClockStep, 250 * time.Millisecond, time.Hour, -time.Hour} {
		event := time.Now()
		for _, jitter := range []time.Duration{-time.Millisecond, -40, 0, 40, time.Millisecond} {
			now := stepped(t, event.Add(time.Minute), step+jitter)
			if moved := OnClockOf(now, event).Round(0).Sub(event); moved != step {
				t.Errorf("a step of %v moves the event by %v, want %v", step+jitter, moved, step)
			}
		}
	}
}
