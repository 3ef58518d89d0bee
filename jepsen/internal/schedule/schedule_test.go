package schedule

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const example = `topology: 2x3w
workloads: [owned, windows, sinks]
length: 30s
steps:
  - {at: 9s, fault: flip, on: [follower]}
  - {at: 2s, fault: loss, on: [owner/leader], to: [peers, us-east/kafka], for: 4s, by: 10%}
`

func TestAScheduleReadsBackAsItWasWritten(t *testing.T) {
	s, err := Parse([]byte(example))
	if err != nil || s.Size != Usual || s.Steps[0].For != 4*time.Second {
		t.Fatalf("%+v, %v", s, err)
	}
	again, err := Parse([]byte(s.String()))
	again.Servers = nil
	if err != nil || !reflect.DeepEqual(s, again) {
		t.Errorf("%+v, %v", again, err)
	}
}

func TestAWrongFileIsRefusedWithThePlaceOrTheValue(t *testing.T) {
	for text, want := range map[string]string{
		"":                            "empty",
		example + "nemesis: x":        "line 7: field nemesis",
		example + "servers: [redis]":  `"redis"`,
		example + "size: {shards: 0}": "shards is 0",
		strings.Replace(example, "2x3w", "3x3w", 1): `"3x3w"`,
		strings.Replace(example, "4s", "soon", 1):   "line 6",
		strings.Replace(example, "9s", "-9s", 1):    "at is -9s",
	} {
		if _, err := Parse([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(example))
	f.Fuzz(func(t *testing.T, text []byte) {
		if s, err := Parse(text); err == nil && (len(s.Topology.Regions()) == 0 || s.Topology.Nodes() == 0) {
			t.Errorf("topology %q", s.Topology)
		}
	})
}

func TestShrinkKeepsOnlyWhatTheFailureNeeds(t *testing.T) {
	s := Schedule{Topology: "2x1", Workloads: []string{"owned", "sinks", "windows"}, Size: Size{Shards: 8}, Length: time.Minute}
	for i := range 13 {
		s.Steps = append(s.Steps, Step{At: time.Duration(i) * time.Second, Fault: fmt.Sprint(i), For: 8 * time.Second})
	}
	has := func(c Schedule, fault string, least time.Duration) bool {
		return slices.ContainsFunc(c.Steps, func(step Step) bool { return step.Fault == fault && step.For >= least })
	}
	got := Shrink(s, func(c Schedule) bool {
		return has(c, "3", 0) && has(c, "9", 3*time.Second) && slices.Contains(c.Workloads, "sinks")
	})
	want := Schedule{Topology: "2x1", Workloads: []string{"sinks"}, Size: Usual, Length: 16 * time.Second,
		Steps: []Step{{At: 3 * time.Second, Fault: "3", For: time.Second}, {At: 9 * time.Second, Fault: "9", For: 4 * time.Second}}}
	if got.String() != want.String() {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if same := Shrink(s, func(Schedule) bool { return false }); same.String() != s.String() {
		t.Errorf("nothing smaller fails, and it has become\n%s", same)
	}
}
