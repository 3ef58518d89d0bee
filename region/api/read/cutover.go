package read

import (
	"bytes"
	"cmp"
	"errors"
	"iter"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// recordRanges are the records whose rows a generation serves in a job with cutovers. Nil stands for all records.
type recordRanges struct {
	catalog.Assignment
	of    crdt.GenerationID
	names plan.Provenance
	limit catalog.Offsets
}

func (v view) rangesOf(g *shard.Generation) *recordRanges {
	a := v.assignment()
	if len(a.Cutovers) == 0 {
		return nil
	}
	return &recordRanges{a, g.ID, g.Plan.Provenance(), a.Limit(g.ID)}
}

func (r *recordRanges) has(row *rows.Row) bool {
	return r == nil || r.OfRow(r.names, row.End, row.Key) == r.of
}

// endBy reports whether the generation serves no record of a source from an offset on.
func (r *recordRanges) endBy(source crdt.Source, offset int64) bool {
	if r == nil || r.Timeline.Serves(r.of) {
		return false
	}
	limit, _ := r.limit.Of(source)
	return offset >= limit
}

// lastWindow lowers a window end to that of the last rows of these records.
func (r *recordRanges) lastWindow(end int64) int64 {
	if r == nil {
		return end
	}
	return min(end, r.LastWindow(r.of))
}

// overlappingStretches is stretches for a job with cutovers, in which a window may have rows of several generations.
func (v view) overlappingStretches() (list []*segment) {
	add := func(id crdt.GenerationID) {
		for after, upTo := range v.assignment().WindowsOf(id).Stretches(id) {
			list = append(list, &segment{generation: id, after: after, upTo: upTo, records: v.rangesOf(v.known.Generation(id))})
		}
	}
	serving := v.lineage.Serving()
	for _, g := range v.lineage.Generations {
		if g.ID != serving.ID {
			add(g.ID)
		}
	}
	add(serving.ID)
	return list
}

// errAbandoned ends the walk of a segment whose rows are not needed any more.
var errAbandoned = errors.New("scan stopped early (not a failure)")

// segmentWalk is a position in the rows of a segment.
type segmentWalk struct {
	name string    // of its generation
	row  *rows.Row // nil at the end
	next func() (*rows.Row, bool)
	err  error
}

// interleave is eachRow for segments that overlap.
func (q *query) interleave(snap *shard.Snapshot, each func(row *rows.Row, generation string) error) error {
	var walks []*segmentWalk
	for _, x := range q.segments {
		w := &segmentWalk{name: generationName(snap.State, x.in(snap.State))}
		next, stop := iter.Pull(func(yield func(*rows.Row) bool) {
			w.err = q.rowsOf(x, snap, func(row *rows.Row) error {
				if !yield(row) {
					return errAbandoned
				}
				return nil
			})
		})
		defer stop()
		w.next = next
		w.row, _ = next()
		walks = append(walks, w)
	}
	for {
		least, err := leastWalk(walks)
		if least == nil {
			return err
		}
		if err := each(least.row, least.name); err != nil {
			return err
		}
		least.row, _ = least.next()
	}
}

// leastWalk returns the walk whose row comes first. It returns nil if all have ended, or one has failed.
func leastWalk(walks []*segmentWalk) (least *segmentWalk, _ error) {
	for _, w := range walks {
		if w.err != nil {
			return nil, w.err
		}
		if w.row != nil && (least == nil || precedes(w.row, least.row)) {
			least = w
		}
	}
	return least, nil
}

func precedes(a, b *rows.Row) bool {
	return cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.Start, b.Start), bytes.Compare(a.Key, b.Key)) < 0
}
