package read

import (
	"errors"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// wantsEdges reports whether a row of the first window and one of the last are enough for a query.
func (q *query) wantsEdges() bool {
	return q.scan.GetSelection().GetEdgesOnly() && q.scan.GetTop() == 0
}

// edges is rows for a caller that needs only a row of the first window and one of the last.
func (x *segment) edges(snap *shard.Snapshot, g *shard.StageView, each func(*rows.Row) error) error {
	// Sessions don't start in the order of their ends, and rows that are made of versions need all of those for any span.
	if kind := g.Spec.Window.Kind; kind == keyspace.Session || kind == keyspace.Global || rows.ReadsJobSweeps(g.Spec.Inputs) {
		return x.rows(snap, g, each)
	}
	return edgesOf(x.span(g), func(span rows.Span, each func(*rows.Row) error) error { return x.rowsIn(snap, g, span, each) }, each)
}

// spanReader calls each with the rows of a span, in the order of their windows' ends.
type spanReader func(span rows.Span, each func(*rows.Row) error) error

// edgesOf calls each with the first row of a span, and with the first of its last window if that is another.
//
// Rows can only be made forwards, and a window may have slots and no selected row. So it bisects the span, with a seek for each step. The
// steps that find no row don't overlap, so they cost at most one scan together.
func edgesOf(span rows.Span, read spanReader, each func(*rows.Row) error) error {
	first, found, err := read.first(span, each)
	if err != nil || !found {
		return err
	}
	last := first
	for last < span.To { // no row ends after span.To
		span.From = last + int64(uint64(span.To-last)/2) // the difference may need all 64 bits
		end, found, err := read.first(span, func(*rows.Row) error { return nil })
		switch {
		case err != nil:
			return err
		case found:
			last = max(end, span.From+1)
		default:
			span.To = span.From
		}
	}
	if last > first {
		span.From = last - 1
		_, _, err = read.first(span, each)
	}
	return err
}

var errFound = errors.New("scan stopped early: the first row was found (not a failure)")

// first calls each with the first row of a span, and returns its window's end.
func (read spanReader) first(span rows.Span, each func(*rows.Row) error) (end int64, found bool, err error) {
	err = read(span, func(r *rows.Row) error {
		if err := each(r); err != nil {
			return err
		}
		end, found = r.End, true
		return errFound
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return end, found, err
}
