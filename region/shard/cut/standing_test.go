package cut

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

var east, west = crdt.Source{Region: "east", Topic: "t"}, crdt.Source{Region: "west", Topic: "t"}

func offsets(e, w int64) catalog.Offsets {
	return catalog.Offsets{{Log: east, Offset: e}, {Log: west, Offset: w}}
}

func times(e, w int64) Times { return Times{{"east", e}, {"west", w}} }

// standing returns that of a shard with some records, by which both regions have reached some times.
func standing(has catalog.Offsets, reached Times) *Standing {
	return &Standing{Offsets: has, Newest: 1000, Origins: []Origin{{Holder: east, Reached: reached[0].At}, {Holder: west, Reached: reached[1].At}}}
}

func TestTheLatestCutHasWhatAllShardsAndPartitionsHaveReached(t *testing.T) {
	v := Survey{standing(offsets(9, 4), times(90, 50)), standing(offsets(7, 5), times(70, 40))}
	if got, ok := v.Latest(); !ok || !reflect.DeepEqual(got, Cut{Offsets: offsets(7, 4), Times: times(40, 40)}) || v.Holder().Holder != west {
		t.Errorf("%+v, %t, held back by %v", got, ok, v.Holder())
	}
	v[0].Origins[1].Excused = true
	if got, _ := v.Latest(); !reflect.DeepEqual(got.Times, times(70, 40)) || v.Holder().Holder != east {
		t.Errorf("without the west: %+v, held back by %v", got, v.Holder())
	}
}

func TestNoCutIsOfferedThatLacksWhatAShardHasMerged(t *testing.T) {
	for name, merged := range map[string]Cut{"a record": {Offsets: offsets(8, 4), Times: times(40, 40)}, "a time": {Offsets: offsets(7, 4), Times: times(41, 40)}} {
		v := Survey{standing(offsets(9, 4), times(90, 50)), standing(offsets(7, 5), times(70, 40))}
		v[0].Needs = merged
		if got, ok := v.Latest(); ok {
			t.Errorf("%+v lacks %s", got, name)
		}
	}
}

func TestTheTimeOfCommitsNeverGoesBack(t *testing.T) {
	early, late := Cut{Times: times(20, 20)}, Cut{Times: times(90, 90)}.WithCommitTime("east", 10)
	if late.Covers(early) || !late.WithCommitTime("east", 20).Covers(early) {
		t.Errorf("%+v lacks changes of %+v", late, early)
	}
	if both := late.Max(early); !reflect.DeepEqual(both, Cut{Times: times(90, 90), Commits: Times{{"east", 20}}}) {
		t.Errorf("together they are %+v", both)
	}
	s := standing(offsets(9, 4), times(90, 90))
	s.Commits = CommitLogs{{LogOffset: s.Offsets[0], Newest: 30}}
	if (Survey{s}).Passes(late, early) {
		t.Errorf("after a switch, %+v may follow %+v", late, early)
	}
}

func TestTimeStaysWhenAnExcusedRegionReturns(t *testing.T) {
	s := standing(offsets(9, 4), times(90, 50))
	s.Step, s.Stepping = Cut{Offsets: offsets(8, 3), Times: times(80, 30)}, true
	if got, ok := (Survey{s}).Latest(); !ok || !reflect.DeepEqual(got.Times, times(80, 50)) {
		t.Errorf("%+v, %t", got, ok)
	}
}

func TestOnlyALaterTimeOrALateRecordIsWorthAStep(t *testing.T) {
	s, last := standing(offsets(9, 4), times(40, 40)), Cut{Offsets: offsets(7, 4), Times: times(40, 40)}
	next, _ := Survey{s}.Latest()
	for oldest, worth := range map[int64]bool{40: true, 41: false} {
		s.Oldest = Times{{"east", oldest}}
		if (Survey{s}).Gains(next, last) != worth {
			t.Errorf("a record at %d is worth a step: want %t", oldest, worth)
		}
	}
}

func FuzzDecodeStanding(f *testing.F) {
	s := standing(offsets(9, 4), times(90, crdt.MaxTime))
	s.Origins[1].Holder = crdt.Source{Region: "west"}
	s.Oldest, s.Step, s.Needs, s.Stepping, s.Shown = times(1, 2), Cut{Offsets: offsets(1, 2), Times: times(3, 4)}, Cut{Offsets: offsets(5, 6), Times: times(7, 8)}, true, true
	if got, err := DecodeStanding(s.AppendTo(nil)); err != nil || !reflect.DeepEqual(got, s) {
		f.Fatalf("%+v came back as %+v, %v", s, got, err)
	}
	f.Add(s.AppendTo(nil))
	s.Offers, s.Needs.Events, s.Balance.Captured = &EventTime{1, 2, 3, 4}, &EventTime{5, 6, 7, 8}, true
	s.Commits, s.Step = CommitLogs{{offsets(9, 4)[0], 10, 11, 12}}, s.Step.WithCommitTime("west", 2)
	if got, err := DecodeStanding(s.AppendTo(nil)); err != nil || !reflect.DeepEqual(got, s) {
		f.Fatalf("%+v came back as %+v, %v", s, got, err)
	}
	f.Add(s.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeStanding(b)
		if err != nil {
			return
		}
		Survey{s, s}.Latest()
		if again, err := DecodeStanding(s.AppendTo(nil)); err != nil || !reflect.DeepEqual(again, s) {
			t.Errorf("%+v came back as %+v, %v", s, again, err)
		}
	})
}

func TestACopyOfAnExcusedRegionIsShownAlthoughItsTimeStays(t *testing.T) {
	s := standing(offsets(9, 4), times(90, 50))
	s.Needs, s.Origins[1].Excused = Cut{Offsets: offsets(8, 4), Times: times(80, 70)}, true
	if got, ok := (Survey{s}).Latest(); !ok || !reflect.DeepEqual(got.Times, times(90, 70)) {
		t.Errorf("by time: %+v, %t", got, ok)
	}
	ends := Ends{Offsets: offsets(9, 0)[:1], Asked: 2000, Answered: 2000}
	if got, ok := (Survey{s}).AtEnds(ends, true, 2000); !ok || !(Survey{s}).Told(ends) || !reflect.DeepEqual(got, Cut{Offsets: offsets(9, 4), Times: times(1000, 70)}) {
		t.Errorf("at the ends: %+v, %t", got, ok)
	}
}

func TestARegionThatTellsNoEndsIsWaitedFor(t *testing.T) {
	if (Survey{standing(offsets(9, 4), times(90, 50))}).Told(Ends{Offsets: offsets(9, 0)[:1]}) {
		t.Error("the west is left out")
	}
}

func TestNoWatermarkPassesARecordThatTheCutLeavesOut(t *testing.T) {
	ahead, behind := standing(offsets(9, 4), times(80, 50)), standing(offsets(9, 4), times(80, 50))
	ahead.Newest, ahead.Offers, behind.Offers = 99, &EventTime{95, 95, 99, 30}, &EventTime{90, 90, 97, 20}
	for excused, want := range map[bool]EventTime{false: {51, 51, 99, 20}, true: {51, 81, 99, 20}} {
		ahead.Origins[1].Excused = excused
		if got, _ := (Survey{ahead, behind}).Latest(); *got.Events != want {
			t.Errorf("excused: %t: %+v, want %+v", excused, *got.Events, want)
		}
	}
}
