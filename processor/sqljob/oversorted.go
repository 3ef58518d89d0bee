package sqljob

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file plans the window functions that can't go by event time. Their stage sorts its input, keeps all of it, and gives updating rows.

// ordering returns the stage that reads the rows of s in the order of a sequence, and rewrites that to be over what the stage reads.
func (s *stage) ordering(q *sequence) (*stage, error) {
	if !q.sorted {
		return s, s.requireOrder(q)
	}
	if s.readsTopic() { // only a stage's rows can be sorted
		return s.close(q.parts()...)
	}
	return s, nil
}

// sortsRows reports whether the stage has window functions that don't go by event time.
func (s *stage) sortsRows() bool { return s.over != nil && s.over.sorted }

// writeOrderBy is writeOrder for a sorted sequence.
func (s *stage) writeOrderBy(q *sequence, over *node) error {
	keys := list(q, "order_by")
	for _, o := range q.order {
		x, err := scalar.Translate(o.Expr, sqltype.Type{}, s.in.scope)
		if err != nil {
			return err
		}
		key := mapping(o.Expr, "", formula(o.Expr, "by", scalar.SortKey(x)))
		if o.Descending {
			key.add(text(o.Expr, "order", "descending"))
		}
		if o.NullsFirst && !o.Descending {
			key.add(text(o.Expr, "nulls", "first"))
		} else if o.Descending && !o.NullsFirst {
			key.add(text(o.Expr, "nulls", "last"))
		}
		keys.add(key)
	}
	over.add(keys)
	return nil
}

// rangeUnit returns what one unit of a RANGE is in the packed values that a sorted stage goes by.
func (s *stage) rangeUnit(f *windowFunction) (int64, error) {
	by := s.over.order[0].Expr
	t, err := s.typeOf(by)
	isTime := t.IsTime() || t.IsInterval()
	switch {
	case err != nil || !f.HasOffset():
	case f.ByNumber && slices.Contains([]sqltype.Kind{sqltype.Int, sqltype.Float, sqltype.Decimal}, t.Kind):
	case f.ByNumber || !isTime:
		err = sql.Errorf(by, sql.WrongType, "an interval for times, or an integer for numbers; or ROWS", "RANGE with this offset is not supported for type %s", t)
	case t.Micros || t.IsInterval():
		return 1000, nil
	}
	return 1, err
}

// sortNotes tells what each sorted stage costs.
func (s *script) sortNotes() (notes []dialect.Note) {
	for _, own := range s.stages {
		if !own.sortsRows() {
			continue
		}
		cost := "A change updates the rows whose frames contain it"
		switch functions := own.over.functions; {
		case slices.ContainsFunc(functions, func(f *windowFunction) bool { return f.Whole }):
			cost = "An insert or a delete recomputes its whole partition"
		case slices.ContainsFunc(functions, func(f *windowFunction) bool { return f.Unbounded }):
			cost = "A row that moves updates those that it passes, and an insert or a delete all later rows of its partition"
		}
		notes = append(notes, dialect.Note{Pos: own.over.Pos, Text: fmt.Sprintf("cost: %s keeps a sorted copy of all rows for this OVER. %s", s.result, cost)})
	}
	return notes
}
