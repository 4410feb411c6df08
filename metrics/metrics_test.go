package metrics

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/prometheus/common/expfmt"

	"github.com/nekton-go/nekton"
)

func text(t *testing.T, s nekton.Stats) string {
	t.Helper()
	return textOf(t, collect("a", func() nekton.Stats { return s }))
}

func textOf(t *testing.T, c prometheus.Collector) string {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(c)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(&b, f); err != nil {
			t.Fatal(err)
		}
	}
	return b.String()
}

// labeled returns statistics in which every metric has a sample.
func labeled() nekton.Stats {
	return nekton.Stats{
		Refused: map[string]uint64{"malformed": 1}, KeyFingerprint: "f00d", Leases: []nekton.LeaseHint{{Lease: "job", Holder: "b", Token: 1}},
		OverdueShards: map[string]time.Duration{"job": time.Minute},
	}
}

func TestEveryFigureIsShown(t *testing.T) {
	var s nekton.Stats
	before := text(t, s)
	var vary func(name string, f reflect.Value)
	vary = func(name string, f reflect.Value) {
		switch f.Kind() {
		case reflect.Struct:
			for i := range f.NumField() {
				vary(name+"."+f.Type().Field(i).Name, f.Field(i))
			}
			return
		case reflect.Array:
			vary(name, f.Index(f.Len()-1))
			return
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int, reflect.Int64:
			f.SetInt(77)
		case reflect.Uint64:
			f.SetUint(77)
		default:
			f.Set(reflect.ValueOf(labeled()).FieldByName(strings.TrimPrefix(name, "Stats.")))
		}
		if text(t, s) == before {
			t.Errorf("%s is not shown", name)
		}
		f.SetZero()
	}
	vary("Stats", reflect.ValueOf(&s).Elem())
}

func expectLines(t *testing.T, all string, lines ...string) {
	t.Helper()
	for _, want := range lines {
		if !strings.Contains(all, want+"\n") {
			t.Errorf("%s is missing in\n%s", want, regexp.MustCompile(`(?m)^#.*\n`).ReplaceAllString(all, ""))
		}
	}
}

func TestHistogramBucketsAreCumulative(t *testing.T) {
	h := nekton.Histogram{Counts: [18]uint64{0: 1, 3: 2, 17: 4}, Sum: time.Minute}
	expectLines(t, text(t, nekton.Stats{RoundTrips: h}),
		`nekton_probe_round_trip_seconds_bucket{node="a",le="0.0005"} 1`, `nekton_probe_round_trip_seconds_bucket{node="a",le="0.001"} 3`,
		`nekton_probe_round_trip_seconds_bucket{node="a",le="8.192"} 3`, `nekton_probe_round_trip_seconds_bucket{node="a",le="+Inf"} 7`,
		`nekton_probe_round_trip_seconds_sum{node="a"} 60`, `nekton_probe_round_trip_seconds_count{node="a"} 7`)
}

func TestLeaseSeriesAreBoundedAndTakeAnyName(t *testing.T) {
	s := nekton.Stats{Leases: []nekton.LeaseHint{{Lease: "\xff", Holder: "b"}, {Lease: `"\xff"`, Holder: "b"}, {Lease: "", Holder: "\xfe"}}}
	for i := range 1000 {
		s.Leases = append(s.Leases, nekton.LeaseHint{Lease: fmt.Sprint("lock-", i), Holder: "c"})
	}
	all := text(t, s)
	if got := strings.Count(all, "nekton_lease_holder{"); got != maxLeaseSeries {
		t.Errorf("%d series, want %d", got, maxLeaseSeries)
	}
	expectLines(t, all, `nekton_leases{node="a"} 1003`, `nekton_lease_holder{holder="c",lease="lock-0",node="a"} 1`)
}

func TestUnprintableLeaseNamesAreEscaped(t *testing.T) {
	var s nekton.Stats
	for _, name := range []string{"\x1b[2J", `"\x1b[2J"`, "\a", "a\rb", "a\nb", "\x00", "\x7f", "\u009b", "\u202e", "Zürich 1/東京"} {
		s.Leases = append(s.Leases, nekton.LeaseHint{Lease: name, Holder: "b"})
	}
	all := text(t, s)
	if at := strings.IndexFunc(all, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }); at >= 0 {
		t.Errorf("the scrape has %.20q", all[at:])
	}
	if got := strings.Count(all, "nekton_lease_holder{"); got != len(s.Leases) {
		t.Errorf("%d series for %d leases", got, len(s.Leases))
	}
	expectLines(t, all, `nekton_lease_holder{holder="b",lease="\"\\x1b[2J\"",node="a"} 1`,
		`nekton_lease_holder{holder="b",lease="Zürich 1/東京",node="a"} 1`)
}

// Dashboards depend on the names of metrics, so a name must not disappear.
func TestTheNamesStay(t *testing.T) {
	expectLines(t, text(t, labeled()),
		`nekton_members{node="a",state="alive"} 0`, `nekton_members{node="a",state="suspect"} 0`, `nekton_members{node="a",state="gone"} 0`,
		`nekton_in_majority{node="a"} 0`, `nekton_health_score{node="a"} 0`, `nekton_joined_total{node="a"} 0`, `nekton_failed_total{node="a"} 0`,
		`nekton_left_total{node="a"} 0`, `nekton_false_alarms_total{node="a"} 0`, `nekton_answers_total{node="a"} 0`,
		`nekton_answer_seconds_total{node="a"} 0`, `nekton_packets_total{direction="sent",node="a"} 0`,
		`nekton_packet_bytes_total{direction="received",node="a"} 0`, `nekton_messages_lost_total{node="a"} 0`,
		`nekton_refused_total{node="a",reason="malformed"} 1`,
	)
}

func TestTwoNodesShareARegistry(t *testing.T) {
	registry := prometheus.NewPedanticRegistry()
	for _, name := range []string{"a", "b"} {
		node, err := nekton.Start(nekton.Config{Name: name, Listen: "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		registry.MustRegister(New(node))
	}
	if n, err := testutil.GatherAndCount(registry, "nekton_members"); n != 6 || err != nil {
		t.Errorf("%d samples of members, %v", n, err)
	}
	if problems, err := testutil.GatherAndLint(registry); len(problems) > 0 || err != nil {
		t.Errorf("%v %v", problems, err)
	}
}
