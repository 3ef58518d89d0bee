package stream

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// run returns what the oracle makes of records, for a job with more members.
func run(t *testing.T, unit time.Duration, records []oracle.Record, members ...string) oracle.Result {
	t.Helper()
	s := &Stream{Topic: &Topic{Name: "events"}, Unit: unit}
	o, err := oracle.New([]byte(s.Source(members...)+"window: {tumbling: "+s.Span(1.5)+"}\n"), Exprs())
	if err != nil {
		t.Fatal(err)
	}
	result, err := o.Run([]oracle.Partition{{Topic: s.Name, Records: records}})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func TestEventsHaveEveryOutcomeUnlessTheyAreTidy(t *testing.T) {
	const start = 1_800_000_000_000
	for _, unit := range []time.Duration{time.Second, 10_000 * time.Second} {
		for _, tidy := range []bool{false, true} {
			g := generator{Options: Options{Keys: 3, Users: 3, Tidy: tidy}, random: rand.New(rand.NewPCG(1, 2)), unit: unit}
			var records []oracle.Record
			for i := range int64(500) {
				records = append(records, oracle.Record{Offset: i, Value: g.next(start + i*unit.Milliseconds()/40), LogTime: start})
			}
			s := run(t, unit, records, "key: [k]", "aggregates: {n: count()}").Stats
			if s.Rows == 0 || s.Filtered == 0 || (s.Late == 0) != tidy || (s.Implausible == 0) != tidy || (s.Invalid == 0) != tidy {
				t.Errorf("unit %v, tidy %t: %+v", unit, tidy, s)
			}
		}
	}
}

func TestARowIsRenderedAsTheOraclePrintsIt(t *testing.T) {
	want := run(t, time.Second, []oracle.Record{{Value: []byte(`{"ts":2000,"k":"a","f":1e-7}`)}},
		"key: [k]", "aggregates: {n: count(), s: sum(f), m: max(v)}").Rows
	start, end := int64(1500), int64(3000)
	got := Render(&watershedv1.Columns{Key: []string{"k"}, Values: []string{"n", "s", "m"}}, &watershedv1.Row{
		WindowStartMs: &start, WindowEndMs: &end, Revision: 1, Key: []*watershedv1.Value{{Kind: &watershedv1.Value_Text{Text: "a"}}},
		Values: []*watershedv1.Value{{Kind: &watershedv1.Value_Int{Int: 1}}, {Kind: &watershedv1.Value_Float{Float: 1e-7}}, {}}})
	if err := Compare([]Row{got}, want); err != nil {
		t.Errorf("%v: got %s, want %s", err, got.Line, want[0].Line)
	}
	got.Revision++
	if Compare([]Row{got}, want) == nil {
		t.Error("a wrong revision passes")
	}
}

func TestAMismatchShowsTheRowsThatDiffer(t *testing.T) {
	for _, c := range []struct{ got, records []string }{
		{[]string{"a", "b"}, nil},
		{[]string{"a"}, []string{"want b"}},
		{[]string{"a", "b", "b"}, []string{"got  b"}},
		{[]string{"a", "c"}, []string{"got  c", "want b"}},
		{[]string{"b", "a"}, []string{"got  b", "want a"}},
	} {
		m := new(stage.Mismatch)
		if err := CompareLines(c.got, []string{"a", "b"}); errors.As(err, &m) != (c.records != nil) || !slices.Equal(m.Records, c.records) {
			t.Errorf("%v: %v with %q, want %q", c.got, err, m.Records, c.records)
		}
	}
}

func TestAnAcknowledgedRecordThatTheLogLacksIsNoticed(t *testing.T) {
	s := &Stream{Topic: &Topic{records: []Record{{Region: "east", Value: []byte("a")}}}}
	s.acked = map[place][]byte{{s.source("east", 0), 0}: []byte("a")}
	if err := s.holdsAcknowledged(); err != nil {
		t.Error(err)
	}
	s.acked[place{s.source("east", 0), 1}] = []byte("b")
	if s.holdsAcknowledged() == nil {
		t.Error("the lost record passes")
	}
}
