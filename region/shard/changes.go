package shard

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/changecache"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// comparedKeys is how many keys are read from one view, before they are read from the other.
const comparedKeys = 256

// errEnough ends a walk whose reader wants no more.
var errEnough = errors.New("scan stopped early: the reader needs no more rows (not a failure)")

// ChangeMarks calls each with pages of what has changed since an outlet's last batch, in the windows up to an end; see outbox.Pages.
func (s *Snapshot) ChangeMarks(g *OutletView, upTo int64, each func([]rows.ChangeMark) error) error {
	if g.looksUp() {
		return s.virtualMarks(g, upTo, each)
	}
	var swept iter.Seq[[]byte]
	var failed error
	pages := s.pagesOf(g.StageView, upTo, each)
	if index, ok := g.Outbox.SweptAfter(); ok {
		sweeps, err := s.sweepsAfter(g.Source(), index)
		if err != nil {
			return err
		}
		pages.Truncated = sweeps.FirstTruncate()
		swept = func(yield func([]byte) bool) {
			failed = s.ChangedKeys(g.Source(), index, comparedKeys, func(keys [][]byte) error {
				if !lists.All(keys, yield) {
					return errEnough
				}
				return nil
			})
		}
	}
	err := pages.Read(s.view, g.ID, &g.Outbox, swept)
	return cmp.Or(err, failed)
}

func (s *State) pagesOf(g *StageView, upTo int64, each func([]rows.ChangeMark) error) *outbox.Pages {
	return &outbox.Pages{Stage: g.Spec.Source(), Seams: s.seams(g.Source()), Windows: outbox.Stretch{After: g.Horizon, UpTo: upTo}, Each: each}
}

// Past is a stage as it was. It must be closed.
type Past struct {
	*Snapshot
	Stage *StageView
	// Exact is false if the replica has lost that view, and the points don't tell it.
	Exact bool
}

// Sent returns the stage that an outlet reads, as its last batch has left the windows below the cursor.
func (s *Snapshot) Sent(g *OutletView) (Past, error) {
	o := &g.Outbox
	if o.Pending == 0 {
		return Past{Snapshot: s.Share(), Stage: g.StageView, Exact: true}, nil
	}
	if view := s.views.sent(g, s.Index); view != nil {
		// Dirty rows from before the raise name a join's windows one by one. Beside marks, some changes would be told twice.
		mixed := g.Spec.Needs().Pairs && g.Spec.Window.Kind != keyspace.Global && o.Dirty() > 0 && o.Dirty() < o.Pending
		return Past{Snapshot: view, Stage: view.Generation(g.ID).Stage(g.Spec.Number), Exact: !mixed}, nil
	}
	points, known, err := o.SentPoints(s.view, g.ID)
	if err != nil {
		return Past{}, err
	}
	return Past{Snapshot: s.Share(), Stage: g.at(points), Exact: known && o.OnlyGrown()}, nil
}

// SourcePoints returns the points of all sources, in order.
func (g *Generation) SourcePoints() []crdt.SourcePoint { return sortedPoints(g.Points()) }

// at returns the stage without the records of its join that lie beyond some points.
func (g *StageView) at(points []crdt.SourcePoint) *StageView {
	earlier := *g
	earlier.upTo = new(rows.Prefix)
	for _, p := range points {
		if stage, input := g.Plan.ReaderOf(int(p.Source.Input)); stage == g.Spec.Source().Original() {
			earlier.upTo.Add(input, p.Source, p.Point.Offset)
		}
	}
	return &earlier
}

// Changes tells how the rows of a page of marks differ from those of the past. That must be exact, unless the stage is a Source.
func (s *Snapshot) Changes(past Past, g *StageView, marks []rows.ChangeMark, to rows.Changes) error {
	past.Stage.Carried = g.Carried
	if g.Spec.Virtual != nil {
		return s.virtualChanges(past, g, marks, to)
	}
	if g.Spec.Needs().Pairs {
		return s.joinChanges(past, g, marks, to)
	}
	for some := range slices.Chunk(marks, comparedKeys) {
		some, err := s.withoutIgnored(past, g, some, to)
		if err == nil && len(some) > 0 {
			if err = past.withdraw(some, to.Withdraw); err == nil {
				err = s.markedRows(g, some, to.Add)
			}
		}
		if err != nil {
			return err
		}
		if err := to.Settle(); err != nil {
			return err
		}
	}
	return nil
}

// carriedSince returns the present side of a stage's Source, if memory has its changes since an exact past.
func (s *Snapshot) carriedSince(past Past, g *StageView) (changecache.Side, bool) {
	pass := g.Carried[g.Spec.Source().Number]
	side, carried := pass.At(s.Index)
	_, both := pass.At(past.Index)
	return side, carried && both && past.Exact
}

// CertainToDiffer returns a test of whether memory alone proves that the row of a key, in a global stage of aggregates, is not that of
// the past. It returns nil for any other stage, and if memory lacks the changes.
func (s *Snapshot) CertainToDiffer(past Past, g *StageView) func(key []byte) bool {
	side, carried := s.carriedSince(past, g)
	if !carried || g.Spec.Virtual != nil || g.Spec.Window.Kind != keyspace.Global || g.Spec.Keys().Sorted || g.Spec.Keys().Dated {
		return nil
	}
	columns := g.Spec.VerbatimAggregates()
	return func(key []byte) bool {
		was, now, ok := side.Replaced(key)
		return ok && crdt.DifferIn(was, now, columns)
	}
}

// withoutIgnored returns the marks of the changes that their reader does not ignore, as far as memory tells that.
func (s *Snapshot) withoutIgnored(past Past, g *StageView, marks []rows.ChangeMark, to rows.Changes) (left []rows.ChangeMark, _ error) {
	side, carried := s.carriedSince(past, g)
	if to.Ignores == nil || !carried || marks[0].Versions {
		return marks, nil
	}
	for _, m := range marks {
		var ignores bool
		if was, now, ok := side.Replaced(m.Key); ok {
			var err error
			if ignores, err = to.Ignores(was, now); err != nil {
				return nil, err
			}
		}
		if !ignores {
			left = append(left, m)
		}
	}
	return left, nil
}

func (p Past) withdraw(marks []rows.ChangeMark, each func(*rows.Row) error) error {
	if !p.Exact {
		return p.Stage.doubt(marks, each)
	}
	return p.markedRows(p.Stage, marks, each)
}

func (s *Snapshot) joinChanges(past Past, g *StageView, marks []rows.ChangeMark, to rows.Changes) (err error) {
	last := [][]byte{marks[len(marks)-1].Key}
	from := rows.Past{Prefix: past.Stage.upTo}
	if from.Prefix == nil {
		var open []*keyspace.Iter
		defer func() { err = errors.Join(err, closeAll(open)) }()
		from = rows.Past{Prefix: g.at(past.Stage.SourcePoints()).upTo, Store: past.joinStore(past.Stage, last, &open)}
		from.Before = past.recall(past.Stage, g.Spec)
	}
	from.After = s.recall(g, g.Spec)
	to.Withdraw, to.Add = g.setComplete(to.Withdraw), g.setComplete(to.Add)
	return s.withReader(g, last, rows.Everything(), func(r rows.Reader, span rows.Span) error { return r.Changes(from, marks, span, to) })
}

func keysOf(marks []rows.ChangeMark) [][]byte {
	return lists.Map(marks, func(m rows.ChangeMark) []byte { return m.Key })
}

// markedRows calls each with the rows that marks of one window end name.
func (s *Snapshot) markedRows(g *StageView, marks []rows.ChangeMark, each func(*rows.Row) error) error {
	end := marks[0].End
	if g.Spec.Window.Kind != keyspace.Session {
		return s.RowsOfKeys(g, keysOf(marks), outbox.SpanOf(end-1, end), each)
	}
	for _, m := range marks {
		key, start, ok := outbox.DirtyRow{Key: m.Key}.Session()
		if !ok {
			return fmt.Errorf("%w: internal error: a changed row of a job with session windows has a key that is not a session's", ErrInvalid)
		}
		err := s.SessionOver(g, key, end, rows.Span{}, func(row *rows.Row) error {
			if row.Start != start || row.End != end { // its present bounds have a mark of their own
				return nil
			}
			return each(row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
