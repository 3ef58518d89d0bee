package outbox

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A sink that appends each row once must tell a new row from a correction, also when the replica has lost its view of the last batch.
// So such an outbox has a birth beside the mark of each row that did not exist. Births are sealed and deleted with the marks.

// notesBirths reports whether the outbox has births. The points tell the new rows of a select that is not stored.
func (s *Step) notesBirths() bool {
	return s.Delivery.Once && s.Delivery.Compared && s.Stage.Computed == nil
}

// RowsBefore calls each with the rows that some marks of one window end named before the command.
type RowsBefore func(marks []rows.ChangeMark, each func(*rows.Row) error) error

// NoteBirths follows Touch. Its errors are those of before.
func (s *Step) NoteBirths(before RowsBefore) error {
	slices.SortFunc(s.marked, compareWindows)
	prefix := s.records(s.Generation, birthsRecords+s.marks.half)
	_, shown := s.PlannedRelease().Times()
	for left := slices.Compact(s.marked); len(left) > 0; {
		var marks []rows.ChangeMark
		for end := left[0].end; len(left) > 0 && left[0].end == end; left = left[1:] {
			marks = append(marks, rows.ChangeMark{End: end, Last: end, Key: []byte(left[0].key)})
		}
		existed := map[string]bool{}
		err := before(marks, func(row *rows.Row) error {
			existed[string(DirtyRowOf(s.Stage, row).Key)] = !s.Delivery.Holds || row.Due <= shown
			return nil
		})
		if err != nil {
			return err
		}
		for _, m := range marks {
			if !existed[string(m.Key)] {
				s.storeUnder(prefix, window{m.End, string(m.Key)}, s.Index)
			}
		}
	}
	s.marked = nil
	return nil
}

// Born reports whether a row has come into being since the last batch, in a view of the store.
func (o *State) Born(view *keyspace.View, id crdt.GenerationID, row DirtyRow) (born bool, err error) {
	for half := byte(0); half < 2 && !born && err == nil; half++ {
		name := window{row.End, string(row.Key)}.appendTo(o.records(id, birthsRecords+half))
		err = readRecord(view, name, func(r *catalog.Reader) { born = r.Uvarint() > o.marks.sent })
	}
	return born, err
}
