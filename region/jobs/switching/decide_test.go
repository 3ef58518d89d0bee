package switching

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	second = 1000
	now    = 1_000_000 // on the wall clock
	keep   = 500

	tens     = "window: {tumbling: 10s}"
	sessions = "window: {session: 3s}"
	global   = "window: {global: true, every: 1s}"
	fold     = "fold: {call: p.f, version: 1, gives: {n: int}}"
)

var v1, v2 = catalog.GenerationOf(1, 1), catalog.GenerationOf(1, 2)

// parse returns a job with a body, which keeps 100 seconds.
func parse(t *testing.T, key, body string) *plan.Plan {
	t.Helper()
	takes := "aggregates: {n: count()}"
	if body == fold {
		takes = "takes: {n: int}"
	}
	j, err := job.LoadJob("j.yaml", fmt.Appendf(nil, "name: j\nsources:\n  - {topic: in, format: json, time: {field: ts, unit: ms}, key: [%s], %s}\n%s\n%s"+
		"emit: {from: owner, sinks: [{kafka: {topic: out}}]}\n", key, takes, body, map[bool]string{false: "retention: 100s\n"}[body == global]))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// replayed returns a job of two shards with a replay that shares its sink. Both generations stand at a time.
func replayed(t *testing.T, old, next string, at int64) View {
	t.Helper()
	l := catalog.PlainLineage("j", v1)
	l.Generations = append(l.Generations, catalog.Generation{ID: v2, Number: 2, Name: "j-v2", Rate: 50, Start: crdt.MinTime})
	l.Sinks = []catalog.Sink{{Outlet: "kafka", Began: v1, Writers: []uint32{1, 2}}}
	shards := keyspace.AllShards(2)
	v := View{Generations: []Generation{{Job: parse(t, "k", old), Shards: shards}, {Job: parse(t, "k", next), Shards: shards}}}
	return v.under(l).at(at)
}

// under returns the View after an edit that has deleted no generation.
func (v View) under(l catalog.Lineage) View {
	v.Lineage, v.Generations = l, slices.Clone(v.Generations)
	for i, g := range l.Generations {
		v.Generations[i].Generation = g
	}
	return v
}

// at returns the View in which all is done up to a time.
func (v View) at(time int64) View {
	v.Generations = slices.Clone(v.Generations)
	for i := range v.Generations {
		v.Generations[i].Extent = Extent{Closed: time, Watermark: time, Final: time, Horizon: crdt.MinTime, WholeFrom: crdt.MinTime, Folded: time,
			Shown: crdt.MinTime, Sent: time, Senders: []uint32{0, 1}}
	}
	return v
}

func (v View) mustDecide(t *testing.T, to crdt.GenerationID, after int64) Decision {
	t.Helper()
	d, err := v.Decide(catalog.Hold{To: to, After: after, Keep: keep}, now)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestASwitchGetsItsBoundary(t *testing.T) {
	const next = catalog.NextWindow
	for name, c := range map[string]struct {
		old, new   string
		adjust     func(old, new *Generation)
		ask, want  int64
		correction bool
		warning    string
	}{
		"next is the last closed window": {tens, tens, nil, next, 30 * second, false, ""},
		"next goes by the shard that is furthest": {tens, tens, func(old, _ *Generation) { old.Closed = 71 * second },
			next, 70 * second, false, ""},
		"next of a stuck generation is its last closed window": {tens, tens, func(_, g *Generation) { g.Closed = 950 * second },
			next, 30 * second, false, ""},
		"next before any window has closed": {tens, tens, func(old, g *Generation) { old.Closed, g.Closed = crdt.MinTime, crdt.MinTime },
			next, crdt.MinTime, false, ""},
		"next is common to both lengths": {tens, "window: {tumbling: 4s}", nil, next, 40 * second, false, ""},
		"next warns if the old one may never get there": {tens, "window: {tumbling: 4s}", func(_, g *Generation) { g.Closed = 95 * second },
			next, 40 * second, false, "if it is stuck"},
		"next warns if the old one is paused too early": {tens, tens, func(old, _ *Generation) { old.Rate, old.Final = 0, 29*second },
			next, 30 * second, false, "job resume j-v1"},
		"next without a common boundary": {tens, "window: {tumbling: 10s, offset: 5s}", nil, next, 30 * second, false, ""},
		"next of sessions":               {sessions, sessions, nil, next, 35 * second, false, ""},
		"next of a fold is the greater watermark": {fold, fold, func(_, g *Generation) { g.Closed = 37 * second },
			next, 37 * second, false, ""},
		"a global window has none":  {global, global, nil, next, crdt.MinTime, true, ""},
		"a time in the past":        {tens, tens, nil, 15 * second, 10 * second, true, ""},
		"a time to come":            {tens, tens, nil, 60 * second, 60 * second, false, ""},
		"earliest within retention": {tens, tens, nil, Earliest, -70 * second, true, ""},
		"earliest where it is whole": {tens, tens, func(_, g *Generation) { g.WholeFrom = 11 * second },
			Earliest, 20 * second, true, ""},
		"earliest at its start": {tens, tens, func(_, g *Generation) { g.Start, g.Horizon = 10*second, 20*second-1 },
			Earliest, 10 * second, true, ""},
		"earliest before the old one's start": {tens, tens, func(old, _ *Generation) { old.Start, old.Horizon = 20*second, 20*second },
			Earliest, -70 * second, true, ""},
		"next before the old one's start": {tens, tens, func(old, _ *Generation) { old.Start, old.Horizon = 900*second, 900*second },
			next, 30 * second, false, ""},
		"what both lack does not count": {tens, tens, func(old, g *Generation) { old.WholeFrom, g.WholeFrom = 25*second, 25*second },
			0, 0, true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			v := replayed(t, c.old, c.new, 35*second)
			if c.adjust != nil {
				c.adjust(&v.Generations[0], &v.Generations[1])
			}
			d := v.mustDecide(t, v2, c.ask)
			warned := strings.Join(d.Warnings, "\n")
			if got := d.Lineage.Timeline.Last(); got != (catalog.Segment{After: c.want, Generation: v2}) || !d.Changed || d.Correction != c.correction ||
				!strings.Contains(warned, c.warning) || (warned == "") != (c.warning == "") {
				t.Errorf("after %d, changed: %v, a correction: %v, warnings %q", got.After, d.Changed, d.Correction, warned)
			}
		})
	}
}

func TestASwitchTearsRowsIfItsWindowsDoNotMeet(t *testing.T) {
	for _, c := range []struct{ old, new, tear string }{
		{tens, "window: {tumbling: 4s}", ""},
		{sessions, sessions, ""},
		{tens, "window: {tumbling: 10s, offset: 5s}", "share no boundary"},
		{sessions, "window: {session: 5s}", "the gap"},
		{tens, sessions, "the gap"},
	} {
		d := replayed(t, c.old, c.new, 35*second).mustDecide(t, v2, catalog.NextWindow)
		if !strings.Contains(d.Tear, c.tear) || (d.Tear == "") != (c.tear == "") {
			t.Errorf("from %s to %s the tear is %q, want %q", c.old, c.new, d.Tear, c.tear)
		}
	}
}

func TestASwitchThatWouldSpoilRowsIsRefusedWithWhatToDo(t *testing.T) {
	const next = catalog.NextWindow
	for name, c := range map[string]struct {
		old, new string
		adjust   func(old, new *Generation)
		ask      int64
		want     string
	}{
		"not whole":         {tens, tens, func(_, g *Generation) { g.WholeFrom = 11 * second }, 10 * second, "lacks records of the windows that end at or before 1970-01-01T00:00:20Z"},
		"not whole at next": {tens, tens, func(_, g *Generation) { g.Start = 40 * second }, next, "use --at earliest"},
		"not begun":         {tens, tens, func(_, g *Generation) { g.WholeFrom = NotBegun }, next, "has not started reading"},
		"below the old horizon": {tens, tens, func(old, _ *Generation) { old.Horizon = 20 * second }, 10 * second,
			"at or before 1970-01-01T00:00:20Z are past their retention"},
		"below a horizon to come":           {tens, tens, func(old, _ *Generation) { old.Closed = 125 * second }, 10 * second, "past their retention"},
		"between boundaries":                {tens, "window: {tumbling: 4s}", nil, 30 * second, "the nearest common boundaries are 1970-01-01T00:00:20Z and 1970-01-01T00:00:40Z"},
		"all closed":                        {tens, tens, func(old, _ *Generation) { old.Closed = crdt.MaxTime }, next, "has closed all its windows"},
		"a fold in the past":                {fold, fold, nil, Earliest, "only with --at next"},
		"a fold for windows":                {tens, fold, nil, next, "only one of j-v2 and j-v1 has a fold"},
		"a global window at a time":         {global, global, nil, 10 * second, "omit --at"},
		"a global window that is not whole": {global, global, func(_, g *Generation) { g.WholeFrom = second }, next, "set `start` in its job file"},
		"a correction with another key":     {tens, tens, func(_, g *Generation) { g.Job = parse(t, "other", tens) }, 10 * second, "can't retract"},
	} {
		t.Run(name, func(t *testing.T) {
			v := replayed(t, c.old, c.new, 35*second)
			if c.adjust != nil {
				c.adjust(&v.Generations[0], &v.Generations[1])
			}
			if _, err := v.Decide(catalog.Hold{To: v2, After: c.ask}, now); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v\nwant %s", err, c.want)
			}
		})
	}
}

func TestASwitchLiftsTheRateKeepsTheOldGenerationAndHappensOnce(t *testing.T) {
	v := replayed(t, tens, tens, 35*second)
	v.Lineage.Hold = &catalog.Hold{To: v2}
	for _, after := range []int64{catalog.NextWindow, Earliest, 15 * second} {
		l := v.mustDecide(t, v2, after).Lineage
		if old, g := l.Generations[0], l.Generations[1]; l.Hold != nil || old.KeepUntil != now+keep || g.KeepUntil != 0 || g.Rate != catalog.Unlimited {
			t.Errorf("at %d: %+v", after, l)
		}
		if again := v.under(l).at(500*second).mustDecide(t, v2, after); again.Changed {
			t.Errorf("at %d, the second time: %v", after, again.Lineage.Timeline)
		}
	}
}

func TestAnUndoSwitchesBackOnce(t *testing.T) {
	undo := func(v View) Decision { return v.mustDecide(t, v.Lineage.Undo.Generation, v.Lineage.Undo.After) }
	v := replayed(t, tens, tens, 35*second)
	switched := v.under(v.mustDecide(t, v2, catalog.NextWindow).Lineage)

	d := undo(switched.at(55 * second))
	if !slices.Equal(d.Lineage.Timeline, v.Lineage.Timeline) || !d.Correction || d.Lineage.Generations[0].KeepUntil != 0 || d.Lineage.Generations[1].KeepUntil == 0 {
		t.Errorf("after the undo: %+v", d)
	}
	if again := undo(v.under(d.Lineage)); again.Changed {
		t.Errorf("after a second undo: %v", again.Lineage.Timeline)
	}
	late := undo(switched.at(155 * second))
	if last := late.Lineage.Timeline.Last(); last != (catalog.Segment{After: 50 * second, Generation: v1}) || len(late.Warnings) != 1 {
		t.Errorf("once retention has passed the boundary: %+v", late)
	}

	v = replayed(t, fold, fold, 35*second)
	d = undo(v.under(v.mustDecide(t, v2, catalog.NextWindow).Lineage).at(55 * second))
	if last := d.Lineage.Timeline.Last(); last != (catalog.Segment{After: 55 * second, Generation: v1}) || d.Correction {
		t.Errorf("a fold's undo: %+v", d)
	}
}

func TestAFoldThatIsBehindAndMakesNoStepIsStuck(t *testing.T) {
	began := replayed(t, fold, fold, 35*second)
	if err := began.Stuck(v2, began); err != nil {
		t.Errorf("with nothing to fold: %v", err)
	}
	began.Generations[0].Folded = 20 * second
	if err := began.at(36*second).Stuck(v2, began); err != nil {
		t.Errorf("after a step: %v", err)
	}
	if err := began.Stuck(v2, began); err == nil || !strings.Contains(err.Error(), "The rows for the time from 1970-01-01T00:00:20Z to 1970-01-01T00:00:35Z") {
		t.Errorf("without a step: %v", err)
	}
}

func TestMergedExtentsKeepTheWorstOfEach(t *testing.T) {
	a := Extent{Closed: 1, Watermark: 2, Final: 3, Horizon: 4, WholeFrom: 5, Folded: 6, Shown: 7, Sent: 8, Senders: []uint32{0, 2}}
	b := Extent{Closed: 11, Watermark: 12, Final: 13, Horizon: 14, WholeFrom: 15, Folded: 16, Shown: 17, Sent: 18, Senders: []uint32{1, 2}}
	want := Extent{Closed: 11, Watermark: 2, Final: 3, Horizon: 14, WholeFrom: 15, Folded: 6, Shown: 17, Sent: 8, Senders: []uint32{0, 1, 2}}
	for _, got := range []Extent{a.Merge(b), Nowhere().Merge(b).Merge(a)} {
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%+v", got)
		}
	}
}
