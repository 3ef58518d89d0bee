package consistency

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

var log = crdt.Source{Region: "east", Topic: "t"}

// at returns the cut of a log whose record n has the time n.
func at(n int64) cut.Cut {
	return cut.Cut{Offsets: catalog.Offsets{{Log: log, Offset: n}}, Times: cut.Times{{Origin: log.Region, At: n}}}
}

// showing returns the standing of a shard that has some records, and shows a step.
func showing(has, step int64, changes ...func(*cut.Standing)) *cut.Standing {
	s := &cut.Standing{Offsets: at(has).Offsets, Origins: []cut.Origin{{Holder: log, Reached: has}}, Newest: has,
		Step: at(step), Stepping: true, Merged: true, Shown: true}
	for _, change := range changes {
		change(s)
	}
	return s
}

func TestDecide(t *testing.T) {
	feeding := func(s *cut.Standing) { s.Shown = false }
	merging := func(s *cut.Standing) { s.Shown, s.Merged = false, false }
	copied := func(s *cut.Standing) { s.Shown, s.Needs = false, at(9) }
	held := func(s *cut.Standing) { s.Shown, s.Held = false, true }
	open := func(s *cut.Standing) { s.Balance.Hashes = 7 }
	for name, c := range map[string]struct {
		survey cut.Survey
		goal   goal
		want   verdict
		step   int64
	}{
		"a step has whole transactions":      {cut.Survey{showing(9, 5, held), showing(9, 5)}, goal{}, release, 5},
		"it splits one":                      {cut.Survey{showing(5, 5, held), showing(5, 5, held, open)}, goal{}, rest, 5},
		"more records have come":             {cut.Survey{showing(9, 5, held), showing(9, 5, held, open)}, goal{}, takeStep, 9},
		"the tally is not merged":            {cut.Survey{showing(5, 5, held), showing(5, 5, held, merging)}, goal{}, repeat, 5},
		"the old generation was further":     {cut.Survey{showing(7, 5), showing(9, 5)}, goal{follows: crdt.GenerationID{1}, shown: at(8)}, await, 5},
		"the new one has caught up":          {cut.Survey{showing(8, 5), showing(9, 5)}, goal{follows: crdt.GenerationID{1}, shown: at(8)}, takeStep, 8},
		"nothing is new":                     {cut.Survey{showing(5, 5), showing(9, 5)}, goal{}, rest, 5},
		"all shards have more":               {cut.Survey{showing(7, 5), showing(9, 5)}, goal{}, takeStep, 7},
		"a shard is merging":                 {cut.Survey{showing(9, 5), showing(9, 5, merging)}, goal{}, repeat, 5},
		"a stage is being fed":               {cut.Survey{showing(9, 5), showing(9, 5, feeding)}, goal{}, await, 5},
		"the last leader reached one shard":  {cut.Survey{showing(9, 7, feeding), showing(8, 5)}, goal{}, takeStep, 8},
		"a copy is ahead of another shard":   {cut.Survey{showing(7, 5), showing(9, 5, copied)}, goal{}, await, 5},
		"the other shard has caught up":      {cut.Survey{showing(9, 5), showing(9, 5, copied)}, goal{}, takeStep, 9},
		"a rescale is finding its stop":      {cut.Survey{showing(9, 5), showing(9, 5)}, goal{pauses: true}, rest, 5},
		"it finds shards at different steps": {cut.Survey{showing(9, 7), showing(9, 5)}, goal{pauses: true}, takeStep, 7},
		"a shard lacks records of the stop":  {cut.Survey{showing(9, 5), showing(7, 5)}, goal{stops: true, at: at(8)}, await, 5},
		"all have the stop":                  {cut.Survey{showing(9, 5), showing(9, 5)}, goal{stops: true, at: at(8)}, takeStep, 8},
		"all show the stop":                  {cut.Survey{showing(9, 8), showing(9, 8)}, goal{stops: true, at: at(8)}, rest, 8},
	} {
		if got, step := decide(c.survey, c.goal); got != c.want || !reflect.DeepEqual(step, at(c.step)) {
			t.Errorf("%s: verdict %d with %+v, want %d with %d", name, got, step, c.want, c.step)
		}
	}
}

func TestAfterAGapNoCutLeavesOutATimestampThatMayHaveBeenAhead(t *testing.T) {
	other := catalog.LogOffset{Log: crdt.Source{Region: log.Region, Topic: "u"}, Offset: 3}
	v := cut.Survey{showing(9, 5, func(s *cut.Standing) { s.Offsets = append(s.Offsets, other) })}
	for _, c := range []struct {
		asked    int64
		afterGap bool
		want     verdict
	}{{8, false, takeStep}, {8, true, ask}, {10, true, takeStep}} {
		ends := &cut.Ends{Offsets: append(at(8).Offsets, other), Asked: c.asked, Answered: c.asked}
		if got, _ := decide(v, goal{atEnds: true, timestamps: true, ends: ends, afterGap: c.afterGap, now: 10}); got != c.want {
			t.Errorf("%+v: verdict %d", c, got)
		}
	}
}

func TestOnlyAJobWithRowsToLoseFinishesItsBulk(t *testing.T) {
	inBulk := func(s *cut.Standing) { s.Needs = at(9) }
	first := func(s *cut.Standing) { s.Step = cut.Cut{} }
	if !hasLeftItsRows(cut.Survey{showing(5, 5), showing(9, 5, inBulk)}) {
		t.Error("a job may pause although a shard has left its cut")
	}
	if hasLeftItsRows(cut.Survey{showing(9, 5)}) || hasLeftItsRows(cut.Survey{showing(9, 5, inBulk, first)}) {
		t.Error("a job that has its cut, or has never had one, can't pause")
	}
}

func TestABacklogOfASingleLogIsTakenInBoundedCuts(t *testing.T) {
	for end, want := range map[int64]int64{5 + cut.Backlog - 1: 0, 5 + cut.Backlog: 5 + cut.Backlog, 1 << 30: 5 + 1<<20} {
		ends := cut.Survey{showing(5, 5)}.InBulk(cut.Ends{Offsets: at(end).Offsets})
		if ends.Bulk != (want > 0) {
			t.Fatalf("the end %d gives %+v", end, ends)
		}
		if !ends.Bulk {
			continue
		}
		if got, _ := decide(cut.Survey{showing(want-1, 5)}, goal{atEnds: true, ends: &ends}); got != chase {
			t.Errorf("before %d the verdict is %d", want, got)
		}
		merged := func(s *cut.Standing) { s.Shown, s.Needs = false, at(want) }
		got, step := decide(cut.Survey{showing(want+9, 5, merged)}, goal{atEnds: true, ends: &ends})
		if got != takeStep || !reflect.DeepEqual(step.Offsets, at(want).Offsets) {
			t.Errorf("after %d the verdict is %d with %+v", want, got, step)
		}
	}
}

func TestACutOfCapturesDoesNotWaitForTheirLastMarker(t *testing.T) {
	other := catalog.LogOffset{Log: crdt.Source{Region: log.Region, Topic: "u"}, Offset: 3}
	for name, c := range map[string]struct {
		has    int64
		marked []string
		want   verdict
	}{
		"the last offset may be a record": {8, nil, chase},
		"it is taken for a marker":        {8, []string{log.Topic}, takeStep},
		"a record is missing":             {7, []string{log.Topic}, chase},
	} {
		v := cut.Survey{showing(c.has, 5, func(s *cut.Standing) { s.Offsets = append(s.Offsets, other) })}
		ends := &cut.Ends{Offsets: append(at(9).Offsets, other), MarkedTopics: c.marked}
		if got, _ := decide(v, goal{atEnds: true, ends: ends}); got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}

func TestAWatermarkAloneIsWorthAStep(t *testing.T) {
	v := cut.Survey{showing(5, 5, func(s *cut.Standing) {
		s.Step.Events, s.Offers = &cut.EventTime{}, &cut.EventTime{Watermark: 4, Partial: 4}
	})}
	if got, _ := decide(v, goal{atEnds: true}); got != ask {
		t.Errorf("verdict %d", got)
	}
	if got, step := decide(v, goal{atEnds: true, ends: &cut.Ends{Offsets: at(5).Offsets}}); got != takeStep || step.Events.Watermark != 4 {
		t.Errorf("verdict %d with %+v", got, step.Events)
	}
}

func TestWindowsCloseBeforeTheEndsOnlyInALongBacklogOrOnceRetired(t *testing.T) {
	offers := func(s *cut.Standing) { s.Offers = &cut.EventTime{Watermark: 9, Partial: 9, Newest: 12} }
	far, near := at(9+cut.Backlog).Offsets.Max(other(1)), at(99).Offsets.Max(other(1))
	for name, c := range map[string]struct {
		goal   goal
		want   verdict
		newest int64
	}{
		"a long backlog":           {goal{ends: &cut.Ends{Offsets: far}, now: 1000}, takeStep, crdt.MinTime},
		"it has only begun":        {goal{ends: &cut.Ends{Offsets: far}, now: 999}, chase, crdt.MinTime},
		"a short one":              {goal{ends: &cut.Ends{Offsets: near}, now: 1000}, chase, crdt.MinTime},
		"one in bulk":              {goal{ends: &cut.Ends{Offsets: far, Bulk: true}, now: 1000}, chase, crdt.MinTime},
		"a window would stay open": {goal{ends: &cut.Ends{Offsets: far}, now: 1000, openUntil: 10}, chase, crdt.MinTime},
		"it is retired":            {goal{retired: true}, takeStep, 12},
	} {
		c.goal.atEnds = true
		s := showing(9, 5, offers, func(s *cut.Standing) { s.Offsets = s.Offsets.Max(other(1)) })
		if got, step := decide(cut.Survey{s}, c.goal); got != c.want || step.Events.OrLeast().Newest != c.newest {
			t.Errorf("%s: verdict %d with %+v", name, got, step.Events)
		}
	}
}

// other returns an offset of a second log.
func other(offset int64) catalog.Offsets {
	return catalog.Offsets{{Log: crdt.Source{Region: log.Region, Topic: log.Topic, Partition: 1}, Offset: offset}}
}
