package foldlog

import (
	"slices"
	"testing"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/processor/fold"
)

// Two shards may have written chunks with the same number, entry and bytes. A part that took the other's cursor for its own would skip rows.
func TestAPartGetsTheUnsentRowsOfItsKeysUnderAnEntryThatNoCursorNames(t *testing.T) {
	whole := Chunk{End: Position{8, 30, 900}, Rows: []fold.Row{{Key: []byte{0}, Time: 1}, {Key: []byte{2}, Time: 2}, {Key: []byte{0}, Time: 3}}}
	wrote := election.EntryID{Epoch: election.EpochOf(1, 1), Position: 9}
	d := Division{Parts: 3, PartOf: func(key []byte) (int, error) { return int(key[0]), nil }}
	times := map[int][]int64{}
	err := d.Spread(ownedtable.TableID{}, chunkKey(7), ownedtable.Row{Version: wrote, Value: whole.encode()}, func(part int, row ownedtable.Row) {
		var c Chunk
		if err := decode(nil, row.Value, c.read); err != nil || c.End != whole.End || row.Version == wrote {
			t.Errorf("part %d gets a chunk of entry %v that ends at %v: %v", part, row.Version, c.End, err)
		}
		times[part] = nil
		for _, r := range c.Rows {
			times[part] = append(times[part], r.Time)
		}
	})
	if err != nil || len(times) != 3 || !slices.Equal(times[0], []int64{1, 3}) || times[1] != nil || !slices.Equal(times[2], []int64{2}) {
		t.Errorf("the parts get rows of the times %v: %v", times, err)
	}
}
