package output

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Ranker passes on the rows of each window with the greatest value first. Rows with equal values keep their order and share a rank, as
// in 1, 2, 2, 4. It holds the rows of one window.
type Ranker struct {
	By   int // the index of the value
	Each func(row *watershedv1.Row, rank int) error

	window []rankedRow
}

type rankedRow struct {
	*watershedv1.Row
	by crdt.Value
}

// Add takes the next row of a scan. It fails with ErrRow, or with an error of Each.
func (r *Ranker) Add(row *watershedv1.Row) error {
	if r.By < 0 || r.By >= len(row.GetValues()) {
		return fmt.Errorf("%w: internal error: the result row lacks the column to rank by", ErrRow)
	}
	by, err := toValue(row.GetValues()[r.By])
	if err != nil {
		return err
	}
	if w := r.window; len(w) > 0 && (w[0].GetWindowStartMs() != row.GetWindowStartMs() || w[0].GetWindowEndMs() != row.GetWindowEndMs()) {
		err = r.Flush()
	}
	r.window = append(r.window, rankedRow{row, by})
	return err
}

// Flush passes on the last window. Don't call it if the scan broke off: the ranks of a part of a window would be wrong.
func (r *Ranker) Flush() error {
	rows, rank := r.window, 0
	r.window = nil
	slices.SortStableFunc(rows, func(a, b rankedRow) int { return crdt.Compare(b.by, a.by) })
	for i, row := range rows {
		if i == 0 || crdt.Compare(row.by, rows[i-1].by) != 0 {
			rank = i + 1
		}
		if err := r.Each(row.Row, rank); err != nil {
			return err
		}
	}
	return nil
}
