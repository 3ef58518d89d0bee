package rowstest

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
	"github.com/watershed-db/watershed/processor/rows/over"
)

// Row is what the oracle knows of a row.
type Row struct {
	End, Time int64
	Text      string // its key and values
}

// RowOf returns the Row of a key and values.
func RowOf(end, time int64, values ...crdt.Value) Row {
	return Row{end, time, string(crdt.ListOf(values...).AppendJSON(nil))}
}

// NewReader returns the reader of a stage's OVER, or else of its join.
func NewReader(stage *plan.Stage, store rows.Store) rows.Reader {
	if stage.Over() != nil {
		return over.NewReader(stage, store, nil)
	}
	return join.NewReader(stage, store, nil)
}

// Collect returns the rows that read gives, by their window and key. No two have the same.
func Collect(t *testing.T, read func(emit func(*rows.Row) error) error) map[string]Row {
	t.Helper()
	got, last := map[string]Row{}, crdt.MinTime
	err := read(func(r *rows.Row) error {
		name := fmt.Sprintf("%d %q", r.End, r.Key)
		if _, twice := got[name]; twice || r.End < last || !bytes.Equal(r.Key, r.KeyValues[1].AppendKey(r.KeyValues[0].AppendKey(nil))) {
			t.Fatalf("the row %s with the key %v comes twice, or after the window that ends at %d", name, r.KeyValues, last)
		}
		got[name], last = RowOf(r.End, r.Time, r.KeyValues[0], r.Values[0], r.Values[1]), r.End
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// AllRows is Collect for all windows of a state.
func AllRows(t *testing.T, stage *plan.Stage, origins [][]crdt.Delta) map[string]Row {
	reader := NewReader(stage, StoreOf(origins, new(int)))
	return Collect(t, func(emit func(*rows.Row) error) error { return reader.Rows(rows.Everything(), emit) })
}

// Tally returns how many rows a span has of each key, which rows are left out or withheld, and how often cursors have moved.
func Tally(t *testing.T, stage *plan.Stage, span rows.Span, arrivals ...[]Arrival) (byKey map[int64]int, leftOut []string, moves int) {
	t.Helper()
	byKey = map[int64]int{}
	reader := NewReader(stage, StoreOf(DeltasOf(stage, slices.Concat(arrivals...)), &moves))
	span.LeftOut = func(key []byte, end int64, why error) {
		k, _, _ := crdt.CutKey(key)
		leftOut = append(leftOut, fmt.Sprintf("%d at %d: %v", k.Int(), end, why))
	}
	span.Withheld = func(w rows.Withheld) { span.LeftOut(w.Key, w.End, w.Why) }
	if err := reader.Rows(span, func(r *rows.Row) error { byKey[r.KeyValues[0].Int()]++; return nil }); err != nil {
		t.Fatal(err)
	}
	return byKey, leftOut, moves
}

// Following returns Changes that keep some rows up to date.
func Following(held map[string]Row) rows.Changes {
	withdrawn, settled := map[string]bool{}, map[string]bool{}
	of := func(r *rows.Row) (string, Row) {
		return fmt.Sprintf("%d %q", r.End, r.Key), RowOf(r.End, r.Time, r.KeyValues[0], r.Values[0], r.Values[1])
	}
	return rows.Changes{
		Withdraw: func(r *rows.Row) error {
			name, row := of(r)
			if held[name] != row && !r.Hidden {
				return fmt.Errorf("%v is withdrawn, and was %v", row, held[name])
			}
			delete(held, name)
			withdrawn[name] = true
			return nil
		},
		Add: func(r *rows.Row) error {
			name, row := of(r)
			if _, twice := held[name]; twice || settled[name] {
				return fmt.Errorf("%v is added twice, or apart from its old version", row)
			}
			held[name] = row
			return nil
		},
		Settle: func() error {
			maps.Copy(settled, withdrawn)
			clear(withdrawn)
			return nil
		},
	}
}
