package progress

import (
	"fmt"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAGenerationHasCaughtUpWhenItHasWhatTheServingOneHad(t *testing.T) {
	at := func(region, topic string, offset, end int64) *watershedv1.JobSource {
		return &watershedv1.JobSource{Point: &watershedv1.SourcePoint{Region: region, Topic: topic, Offset: offset}, Read: offset, LogEnd: end}
	}
	of := func(sources ...*watershedv1.JobSource) reading { return reading{sources: sources} }
	serving := of(at("a", "in", 100, 150), at("b", "in", 50, -1))
	serving.unknown = []string{"away"}
	sealed, second := at("a", "in", 10, -1), at("a", "in", 99, 150)
	sealed.Sealed, second.Point.Input = true, 1
	for name, c := range map[string]struct {
		replay reading
		want   string
	}{
		"level, and the log has more":  {of(at("a", "in", 100, 150), at("b", "in", 60, -1)), "0 []"},
		"behind in both regions":       {of(at("a", "in", 90, 150), at("b", "in", 45, -1)), "15 [a b]"},
		"the same log, another input":  {of(second), "1 [a]"},
		"not begun":                    {reading{unknown: []string{"a", "away"}}, "0 [a]"},
		"a new topic":                  {of(at("a", "new", 3, 10)), "7 [a]"},
		"a new topic, end not yet had": {of(at("a", "new", 3, -1)), "0 [a]"},
		"a new topic elsewhere":        {of(at("b", "new", 3, -1)), "0 []"},
		"a sealed log":                 {of(sealed), "0 []"},
	} {
		c.replay.self = "a"
		if records, regions := c.replay.lacks(goalOf(c.replay, serving), serving); fmt.Sprint(records, " ", regions) != c.want {
			t.Errorf("%s: %d records, in %v; want %s", name, records, regions, c.want)
		}
	}
}

// Shard 0 tracks a job that keeps its rows elsewhere, and learns of records later than a query does.
func TestAGenerationLagsUntilItHasTheRowsThatWereVisible(t *testing.T) {
	source := crdt.Source{Region: "a", Topic: "in"}
	at := func(least, furthest int64) reading {
		point := &watershedv1.SourcePoint{Region: "a", Topic: "in", Offset: least}
		return reading{self: "a", sources: []*watershedv1.JobSource{{Point: point, Read: least, LogEnd: 9}}, furthest: map[crdt.Source]int64{source: furthest}}
	}
	serving := at(3, 8)
	for want, replay := range map[string]reading{"5 [a]": at(3, 3), "1 [a]": at(2, 8), "0 []": at(3, 8)} {
		if records, regions := replay.lacks(goalOf(replay, serving), serving); fmt.Sprint(records, " ", regions) != want {
			t.Errorf("%v: %d records, in %v; want %s", replay, records, regions, want)
		}
	}
}

func TestTheTimeLeftGoesByWhatAReplayGains(t *testing.T) {
	if p := measured(1100, 1000, 400, 500*time.Millisecond, nil); p.GetRate() != 800 || p.GetTimeLeftMs() != 5000 {
		t.Errorf("%v", p)
	}
	if p := measured(1000, 1100, 400, 500*time.Millisecond, nil); p.TimeLeftMs != nil {
		t.Errorf("one that loses: %v", p)
	}
}
