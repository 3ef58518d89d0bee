package rows_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// storedOf returns a stream of deltas, which it sorts.
func storedOf(deltas ...crdt.Delta) rows.Stream {
	slices.SortFunc(deltas, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
	return rows.NewSorted(deltas)
}

// keptRows returns a line for each row, made after the walk.
func keptRows(t *testing.T, m *rows.Maker, s rows.Stream) string {
	t.Helper()
	var all []*rows.Row
	if err := m.Rows(rows.Everything(), s, func(r *rows.Row) error { all = append(all, r.Clone()); return nil }); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, r := range all {
		lines = append(lines, fmt.Sprintf("%d-%d %s %s at %d", r.Start, r.End, crdt.ListOf(r.KeyValues...).AppendJSON(nil), crdt.ListOf(r.Values...).AppendJSON(nil), r.Time))
	}
	return strings.Join(lines, "\n")
}

func TestThePartsOfALaterStageAreMergedByClass(t *testing.T) {
	m := &rows.Maker{Slots: plan.Keys{Parts: true}, Keys: 1, Windows: plan.Windows{Window: keyspace.Window{Kind: keyspace.Cumulative, Size: 30, Every: 10},
		Aggregates: []plan.Aggregate{{Op: crdt.OpSum}}}}
	part := func(key string, from keyspace.ShardID, time, n int64) crdt.Delta {
		c := crdt.NewCell(m.Schema())
		c.Touch(time)
		c.Add(0, crdt.Int(n), crdt.Order{})
		end, class, _ := m.Window.Place(time, crdt.MinTime, 0)
		return crdt.Delta{Slot: crdt.Slot{Time: end, Class: class, Key: keyspace.AppendPart(crdt.Text(key).AppendKey(nil), from)}, Cell: c.AppendTo(nil)}
	}
	got := keptRows(t, m, storedOf(part("a", 0, 25, 100), part("a", 1, 5, 1), part("a", 1, 15, 10), part("a", 300, 5, 2), part("b", 0, 25, 7)))
	if want := `0-10 ["a"] [3] at 9
0-20 ["a"] [13] at 19
0-30 ["a"] [113] at 29
0-30 ["b"] [7] at 29`; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestALaterSelectsRowsKeepTheirTimesAndTexts(t *testing.T) {
	m := &rows.Maker{Slots: plan.Keys{Named: true, Parts: true}, Keys: 2, Columns: make([]plan.RowColumn, 3),
		Windows: plan.Windows{Window: keyspace.Window{Kind: keyspace.Tumbling, Size: 10}}}
	row := func(key, name string, from keyspace.ShardID, time int64, value string) crdt.Delta {
		c := record.Cell{Copies: 1, Values: crdt.AppendValues(nil, crdt.Text(value)), Time: time}
		slotKey := keyspace.AppendPart(record.AppendName(crdt.Text(key).AppendKey(nil), []byte(name)), from)
		return crdt.Delta{Slot: crdt.Slot{Time: 20, Key: slotKey}, Cell: c.AppendTo(nil, record.Schema(false))}
	}
	got := keptRows(t, m, storedOf(row("a", "y", 0, 3, "one"), row("a", "x", 1, 19, "two"), row("b", "z", 1, 12, "six")))
	if want := `10-20 ["a","x"] ["two"] at 19
10-20 ["a","y"] ["one"] at 3
10-20 ["b","z"] ["six"] at 12`; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
