package journal

import (
	"slices"
	"testing"
)

func TestAGapLastsFromTheFirstWaitToTheNextSuccess(t *testing.T) {
	ops := []Op{
		{"a", 0, 1, OK}, {"b", 0, 9, OK}, {"a", 5, 10, Failed}, {"a", 11, 20, Unknown}, {"a", 21, 22, OK},
		{"a", 3, 24, Failed}, // it began before the last success
		{"c", 50, 51, OK}, {"a", 25, 30, Failed},
	}
	if got, want := Gaps(ops, 2), []Gap{{"a", 5, 22}, {"b", 0, 9}, {"a", 22, 30}}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestOnlyASingleToleratedFaultExcusesNothing(t *testing.T) {
	g := Gap{"a", 10, 100}
	for _, c := range []struct {
		faults []Fault
		want   Gap
	}{
		{nil, g},
		{[]Fault{{Begin: 5, End: 200, Tolerated: true}}, g},
		{[]Fault{{Begin: 5, End: 30}}, Gap{"a", 30, 100}},
		{[]Fault{{Begin: 70, End: 80}}, Gap{"a", 10, 70}},
		{[]Fault{{Begin: 5, End: 90, Tolerated: true}, {Begin: 20, End: 60, Tolerated: true}}, Gap{"a", 60, 100}},
		{[]Fault{{Begin: 5}}, Gap{}},
	} {
		if got := g.Unexcused(c.faults); got != c.want {
			t.Errorf("%+v: %v, want %v", c.faults, got, c.want)
		}
	}
}

func TestALostRegionExcusesAllButNewRows(t *testing.T) {
	lost := []Fault{{Begin: 5, End: 200, Lost: "east"}}
	rows := Gap{NewRows + "Kafka", 10, 100}
	if got := rows.Unexcused(lost); got != rows {
		t.Errorf("of the gap in rows, %v is not excused", got)
	}
	if got := (Gap{"queries in east", 10, 100}).Unexcused(lost); got.Length() > 0 {
		t.Errorf("of the gap in queries, %v is not excused", got)
	}
}
