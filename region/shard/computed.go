package shard

import (
	"bytes"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/relay"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// comparedPlaces is about how many rows of rankings are held, to be compared with their next versions.
const comparedPlaces = 1024

// Source returns the stage whose slots give the rows of this one; see plan.Computed and plan.Virtual.
func (g *StageView) Source() *StageView {
	if g.Spec.Source() == g.Spec {
		return g
	}
	source := g.Stage(g.Spec.Source().Number)
	source.upTo, source.Working, source.Withholds, source.Carried = g.upTo, g.Working, g.Withholds, g.Carried
	return source
}

func (s *Snapshot) projector(g *StageView) *relay.Projector {
	source := g.Source()
	return relay.NewProjector(g.Spec,
		func(row *rows.Row, why string) { s.NoteLeftOut(source, row.Key, row.End, errors.New(why)) },
		func(row rows.Withheld) { s.NoteWithheld(source, row) })
}

// computedRows is RowsOfKeys for a select that is not stored, or Rows without keys.
func (s *Snapshot) computedRows(g *StageView, keys [][]byte, span rows.Span, each func(*rows.Row) error) error {
	source, projector := g.Source(), s.projector(g)
	span.Hidden = false
	if g.Spec.Window.Kind != keyspace.Global && !g.Delivery.Ahead() { // such an outlet reads the windows that it has planned
		span.To = min(span.To, g.lastComputed())
	}
	from, wanted := g.sourceKeys(keys)
	each = g.setComplete(each)
	give := func(row *rows.Row) error {
		if wanted != nil && !wanted(row.Key) {
			return nil
		}
		return each(row)
	}
	project := func(row *rows.Row) error { return projector.Rows(row, false, give) }
	switch {
	case source.Spec.Needs().Pairs:
		return s.withReader(source, from, span, func(reader rows.Reader, span rows.Span) error {
			r := reader.(*join.Reader) // the rows of OVER are always stored
			if wanted != nil {
				r.Only(keys)
			}
			if !span.AnyOrder {
				r.InOrder(0, s.memory)
			}
			if keys == nil {
				return r.Rows(span, project)
			}
			return r.RowsOf(from, span, project)
		})
	case keys == nil:
		span.Keys = rows.KeyRange{} // the source has other keys
		return s.Rows(source, span, project)
	}
	return s.RowsOfKeys(source, from, span, project)
}

// sourceKeys returns the keys of the Source that give the rows of some sorted keys. If these have names, it also returns a test for them.
func (g *StageView) sourceKeys(keys [][]byte) (from [][]byte, wanted func(key []byte) bool) {
	if len(keys) == 0 || valuesIn(keys[0]) < len(g.Spec.Key) {
		return keys, nil
	}
	for _, key := range keys {
		of, name := record.Cut(key)
		if g.Spec.NamesHoldKeys() {
			of, _ = record.KeyIn(name)
		}
		if valuesIn(of) == len(g.Spec.Source().Inputs[0].Key) { // else the name is another generation's
			from = append(from, of)
		}
	}
	slices.SortFunc(from, bytes.Compare)
	return slices.CompactFunc(from, bytes.Equal), func(key []byte) bool {
		_, found := slices.BinarySearchFunc(keys, key, bytes.Compare)
		return found
	}
}

// valuesIn returns how many values a key has, or -1 if it is none.
func valuesIn(key []byte) (n int) {
	for ; len(key) > 0; n++ {
		var err error
		if _, key, err = crdt.CutKey(key); err != nil {
			return -1
		}
	}
	return n
}

// Corrections calls each with the rows of a page of marks that differ from the past, in a select that is not stored; see rows.Corrections.
// Unless the past is exact, it may also give rows that don't differ, and retract some that never were.
func (s *Snapshot) Corrections(past Past, g *StageView, marks []rows.ChangeMark, each func(*rows.Row) error) error {
	source, projector, to := g.Source(), s.projector(g), rows.Corrections(g.setComplete(each))
	past.Stage = past.Stage.Source()
	changes := rows.Changes{
		Withdraw: func(row *rows.Row) error { return projector.Rows(row, true, to.Withdraw) },
		Add:      func(row *rows.Row) error { return projector.Rows(row, false, to.Add) },
		Settle:   to.Settle,
	}
	most := len(marks)
	if places := g.Spec.Computed.Places; places > 0 {
		most = max(comparedPlaces/places, 1)
	}
	for some := range slices.Chunk(marks, most) {
		if err := s.Changes(past, source, some, changes); err != nil {
			return err
		}
	}
	return nil
}

// doubt withdraws whatever rows some marks of a global window may have had.
func (g *StageView) doubt(marks []rows.ChangeMark, withdraw func(*rows.Row) error) error {
	for _, m := range marks {
		values, err := g.Spec.DecodeKey(m.Key)
		if err == nil {
			err = withdraw(&rows.Row{Start: crdt.MinTime, End: crdt.MaxTime, Key: m.Key, KeyValues: values, Hidden: true})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// AtPlan returns the stage that an outlet reads, as it was when the open plan was made. Without that view, only the records of a join's
// topics are as they were.
func (s *Snapshot) AtPlan(g *OutletView) (Past, error) {
	if view := s.Planned(g); view != nil {
		return Past{Snapshot: view, Stage: view.Generation(g.ID).Stage(g.Spec.Number), Exact: true}, nil
	}
	points, err := g.Outbox.PlannedPoints(s.view, g.ID)
	if err != nil {
		return Past{}, err
	}
	return Past{Snapshot: s.Share(), Stage: g.at(points), Exact: g.Outbox.OnlyGrownSincePlan()}, nil
}
