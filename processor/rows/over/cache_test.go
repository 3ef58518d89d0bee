package over_test

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/over"
)

func noteMarks(frames *over.FrameCache, index uint64, marks []rows.ChangeMark) {
	for _, m := range marks {
		for _, slot := range m.Slots {
			frames.Note(index, []crdt.Delta{{Slot: slot}})
		}
	}
}

func TestCachedFramesGiveTheRowsOfRecomputation(t *testing.T) {
	for seed := range long.Rounds(uint64(30)) {
		rng := rand.New(rand.NewPCG(seed, 4))
		members, unique := anyOver(rng), seed%2 == 0
		stage, arrivals := overOf(t, members, unique), anyReadings(rng, 300)
		for i := range arrivals { // closer together, and most are a little out of order
			arrivals[i].Time = arrivals[i].Time/4 - 250*rng.Int64N(4)
		}
		held, was, frames := map[string]rowstest.Row{}, rowstest.DeltasOf(stage, nil), over.NewFrameCache(stage, 0, nil)
		for had, has := 0, 240; has < len(arrivals); had, has = has, has+1+rng.IntN(5) {
			if unique { // as fed rows do, one changes and one moves
				arrivals[has-1-rng.IntN(9)].V++
				arrivals[has-1-rng.IntN(9)].Time += 500
			}
			is := rowstest.DeltasOf(stage, arrivals[:has])
			marks, want := rowstest.MarksOf(stage, was, is), rowstest.AllRows(t, stage, is)
			noteMarks(frames, uint64(has), marks)
			reader := readerOfOver(stage, is)
			if rng.IntN(6) > 0 { // else the cache misses a round
				reader.CacheFrames(frames, uint64(has))
			}
			past := rows.Past{Prefix: rowstest.PrefixOf(had), Store: rowstest.StoreOf(was, new(int))}
			if err := reader.Changes(past, marks, rows.Everything(), rowstest.Following(held)); err != nil || !maps.Equal(held, want) {
				t.Fatalf("seed %d, %s: after %d records the rows differ: %v", seed, members, has, err)
			}
			was = is
		}
	}
}
