package over_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// overFeeder follows the rows of a stage with cached frames.
type overFeeder struct {
	stage  *plan.Stage
	frames *over.FrameCache
	held   map[string]rowstest.Row
	had    int
}

func newOverFeeder(stage *plan.Stage) *overFeeder {
	return &overFeeder{stage: stage, frames: over.NewFrameCache(stage, 0, nil), held: map[string]rowstest.Row{}}
}

// round takes the arrivals that are new, checks all rows, and returns how many records it has decoded.
func (f *overFeeder) round(t *testing.T, arrivals []rowstest.Arrival) int {
	t.Helper()
	fresh, index := slices.Clone(arrivals), uint64(len(arrivals))
	for i := range f.had { // a command's cells have only its own records, which keep their offsets this way
		fresh[i].Key = crdt.Int(-1)
	}
	f.frames.Note(index, slices.Concat(rowstest.DeltasOf(f.stage, fresh)...))

	was, is := rowstest.DeltasOf(f.stage, arrivals[:f.had]), rowstest.DeltasOf(f.stage, arrivals)
	reader := readerOfOver(f.stage, is)
	reader.CacheFrames(f.frames, index)
	past := rows.Past{Prefix: rowstest.PrefixOf(f.had), Store: rowstest.StoreOf(was, new(int))}
	marks, latest := rowstest.MarksOf(f.stage, was, is), slices.Max(lists.Map(arrivals, func(a rowstest.Arrival) int64 { return a.Time }))
	for i := range marks { // later windows have no rows, and would empty the pages
		marks[i].Last = min(marks[i].Last, f.stage.Cells().Window.NextEnd(latest))
	}
	err := reader.Changes(past, marks, rows.Everything(), rowstest.Following(f.held))
	if err != nil || !maps.Equal(f.held, rowstest.AllRows(t, f.stage, is)) {
		t.Fatalf("%+v: after %d records the rows differ: %v", f.stage.Over().Frames, len(arrivals), err)
	}
	f.had = len(arrivals)
	return reader.PagedRecords()
}

func TestABusyKeyDecodesOnlyTheRecordsFromItsFirstChangeOn(t *testing.T) {
	const history, fresh = 900, 5
	for _, frames := range []string{
		"a: lag(v), b: {of: sum(v), rows: [-359, 0]}",
		"a: count(), b: sum(v)",
		"a: {of: max(v), range: [-1h, 0s]}, b: {of: sum(v), range: [-1h, 0s]}",
	} {
		for _, unique := range []bool{false, true} {
			f, arrivals := newOverFeeder(overOf(t, "over: {values: {"+frames+"}}", unique)), rowstest.Steady(0, 1, history+fresh, 0, 1)
			f.round(t, arrivals[:history])
			if got := f.round(t, arrivals); got != fresh {
				t.Errorf("%s, unique %t: %d new records decode %d", frames, unique, fresh, got)
			}
		}
	}
}

func TestABusyKeyHasTheRowsOfRecomputation(t *testing.T) {
	for seed := range long.Rounds(uint64(24)) {
		rng := rand.New(rand.NewPCG(seed, 5))
		f, arrivals := newOverFeeder(overOf(t, anyOver(rng), seed%4 == 0)), anyReadings(rng, 200)
		for i := range arrivals { // some bundle times on both sides of 0
			arrivals[i].Time = arrivals[i].Time/60 - 5*rng.Int64N(4) - 1500
		}
		for has := 60; has < len(arrivals); has += 1 + rng.IntN(12) {
			f.round(t, arrivals[:has])
		}
	}
}
