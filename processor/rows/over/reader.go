package over

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Reader makes the rows of a stage with a plan.Over. It visits windows and keys, and leaves each visit to a walk along the key's records.
// It implements rows.Reader. It is not safe for concurrent use, and useless after an error.
type Reader struct {
	*overInput
	// One of these walks is set.
	byTime     *timeWalk
	byPosition *sortedWalk
	byPattern  *patternWalk

	stage     *plan.Stage
	store     rows.Store
	afterSeam bool
	filters   *rows.Filters // may be nil
	index     uint64        // by which they know the store

	past *Reader // of the earlier state; nil before Changes
}

// NewReader returns a reader of a stage's slots. seam is nil, unless the reader is for the windows after one; see rows.SplitAtSeams.
func NewReader(stage *plan.Stage, store rows.Store, seam *plan.Seam) *Reader {
	r := &Reader{overInput: newOverInput(stage, store, seam), stage: stage, store: store, afterSeam: seam != nil}
	switch {
	case r.Sorted():
		r.byPosition = newSortedWalk(r.overInput)
	case r.Pattern != nil:
		r.byPattern = newPatternWalk(r.overInput, stage.Window)
	default:
		r.byTime = newTimeWalk(r.overInput)
	}
	return r
}

// UpTo implements rows.Reader.
func (r *Reader) UpTo(p *rows.Prefix) { r.in.UpTo(p) }

// Share implements rows.Reader.
func (r *Reader) Share(f *rows.Filters, index uint64) {
	r.filters, r.index = f, index
	r.in.Share(f, index)
}

// CacheFrames gives the reader a cache, which may be nil. Its Store is the view at an applied index, and UpTo must hide nothing of that.
func (r *Reader) CacheFrames(c *FrameCache, view uint64) {
	if c != nil && !r.afterSeam && c.moveTo(view) {
		r.cache, r.view = c, view
	}
}

// Rows implements rows.Reader.
func (r *Reader) Rows(span rows.Span, emit func(*rows.Row) error) error {
	r.in.Begin(span)
	r.out.Emit = emit
	for r.in.NextWindow(nil) {
		for r.in.NextKey() {
			r.walkKey()
		}
	}
	return r.in.Err
}

// RowsOf implements rows.Reader.
func (r *Reader) RowsOf(keys [][]byte, span rows.Span, emit func(*rows.Row) error) error {
	r.in.Begin(span)
	r.out.Emit = emit
	r.in.EachOf(keys, r.walkKey)
	return r.in.Err
}

// walkKey makes the rows of the present key in the present window.
func (r *Reader) walkKey() {
	r.out.BeginKey()
	switch {
	case r.Sorted():
		r.byPosition.all()
	case r.Pattern != nil:
		r.byPattern.all()
	default:
		r.byTime.all()
	}
}

// Changes implements rows.Reader. A second reader has the earlier state, and withdraws the rows that this one adds anew.
func (r *Reader) Changes(past rows.Past, marks []rows.ChangeMark, span rows.Span, to rows.Changes) error {
	old := r.readerOf(past)
	r.in.Span, old.in.Span = span, rows.Span{Horizon: span.Horizon, Slow: span.Slow}
	compare := r.comparing(old, past, to)
	for i := range marks {
		m := &marks[i]
		for end := int64(crdt.MinTime); old.in.Err == nil && r.in.NextMarked(m, end); end = r.in.End {
			old.in.Enter(r.in.End)
			for _, reader := range [...]*Reader{old, r} {
				reader.in.SetKey(m.Key)
				reader.out.BeginKey()
			}
			compare(m)
		}
	}
	return cmp.Or(old.in.Err, r.in.Err)
}

// comparing returns what compares the rows of the present key and window with those of the reader of an earlier state.
func (r *Reader) comparing(old *Reader, past rows.Past, to rows.Changes) func(*rows.ChangeMark) {
	old.out.Emit, r.out.Emit = to.Withdraw, to.Add
	var prefix *rows.Prefix
	if r.stage.OnlyGrows(0) {
		prefix = past.Prefix
	}
	switch {
	case r.Sorted():
		return func(m *rows.ChangeMark) {
			byPosition := sortedChanges{before: old.byPosition, after: r.byPosition, to: to}
			byPosition.compare(m)
		}
	case r.Pattern != nil:
		return newPatternChanges(old.byPattern, r.byPattern, prefix, to).compare
	}
	byTime := &timeChanges{before: old.byTime, after: r.byTime, to: to, prefix: prefix}
	return byTime.compare
}

// readerOf returns the reader of an earlier state. If the input only grows, that is a prefix of the present one.
func (r *Reader) readerOf(past rows.Past) *Reader {
	grows := r.stage.OnlyGrows(0)
	if r.past == nil {
		store := past.Store
		if grows || store == nil {
			store = r.store
		}
		r.past = NewReader(r.stage, store, nil)
	}
	if grows {
		r.past.UpTo(past.Prefix)
		r.past.Share(r.filters, r.index)
	}
	return r.past
}
