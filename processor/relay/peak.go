package relay

import (
	"bytes"

	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/rows"
)

// rowPeak is the peak among the rows of one window that a Relay has read so far.
type rowPeak struct {
	peak uint64
	end  int64
	key  []byte // of the last row
}

// surpasses takes the next row of a walk, and reports whether an earlier one of its window is higher.
func (p *rowPeak) surpasses(row *rows.Row, height uint64) bool {
	if row.End != p.end || bytes.Compare(row.Key, p.key) <= 0 { // another window, or another walk
		p.peak = 0
	}
	p.end, p.key = row.End, append(p.key[:0], row.Key...)
	return evaluator.Climb(&p.peak, height)
}
