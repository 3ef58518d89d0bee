package query

import (
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/sql"
)

// step is one thing that happens to the rows of a query. It hands them to the next step at once, or at its end.
type step interface {
	// add takes a row, which it neither changes nor keeps.
	add(row []crdt.Value) error
	end() error
}

// run calls out with each row of the result.
func (q *Query) run(ctx context.Context, s Session, args []crdt.Value, out func([]crdt.Value) error) error {
	if len(args) != len(q.Params) {
		return sql.Errorf(q.sel, unknownParam, "", "the query has %d parameters, and %d are given", len(q.Params), len(args))
	}
	planner := &planner{Query: q, meter: pace.NewMeter(ctx), running: true, session: s, args: args, checker: newChecker()}
	planner.checker.Interrupt = planner.meter.Check
	p, err := planner.plan()
	if err != nil || p.limit == 0 {
		return err
	}
	memory := &memory{at: q.sel}
	defer memory.release()
	first := q.steps(ctx, p, memory, out)
	scan := Scan{Bounds: planner.bounds(), Notice: s.Notice, Row: func(row []crdt.Value) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return first.add(row)
	}}
	planner.meter.Stop()
	if scan.Notice == nil {
		scan.Notice = func(string) {}
	}
	if !slices.ContainsFunc(scan.Bounds, Bound.empty) {
		err = q.relation.Scan(ctx, scan)
	}
	if err == nil {
		err = first.end()
	}
	switch {
	case errors.Is(err, ErrEnough):
		return nil
	case errors.Is(err, ErrGone):
		return sql.Errorf(q.sel.From.Name, sql.UnknownTable, "", "%s was deleted", q.relation.Name)
	case errors.Is(err, ErrChanged):
		e := sql.Errorf(q.sel.From.Name, sql.Unsupported, "", "%s has other columns than when the query was prepared: prepare it again", q.relation.Name)
		e.Cause = err
		return e
	}
	return err
}

// steps returns the first step of a plan. They are made from the last.
func (q *Query) steps(ctx context.Context, p *plan, m *memory, out func([]crdt.Value) error) step {
	for i, c := range q.Columns {
		p.values[i].Type = c.Type // a parameter's value may have given it another
	}
	var s step = &page{ctx: ctx, skip: p.offset, left: p.limit, width: len(q.Columns), out: out}
	if p.order != nil {
		s = &sorter{keys: p.order, most: p.offset + min(p.limit, noLimit-p.offset), memory: m, next: s}
	}
	if q.sel.Distinct {
		s = &distinct{seen: map[string]struct{}{}, memory: m, step: s}
	}
	s = &projection{terms: p.values, row: make([]crdt.Value, len(p.values)), memory: m, step: s}
	if p.grouping != nil {
		s = newGroups(p.grouping, m, filter{p.having, s})
	}
	return filter{p.where, s}
}

// filter passes on the rows of which a condition is true.
type filter struct {
	condition *term
	step
}

func (f filter) add(row []crdt.Value) error {
	if ok, err := f.condition.holds(row); !ok {
		return err
	}
	return f.step.add(row)
}

// projection passes on the values of terms.
type projection struct {
	terms  []*term
	row    []crdt.Value
	memory *memory
	step
}

func (p *projection) add(row []crdt.Value) error {
	taken, err := p.memory.evalAll(p.row, p.terms, row)
	defer p.memory.give(taken)
	if err != nil {
		return err
	}
	return p.step.add(p.row)
}

// distinct passes on the first of equal rows.
type distinct struct {
	seen   map[string]struct{}
	id     []byte
	memory *memory
	step
}

func (d *distinct) add(row []crdt.Value) error {
	d.id = appendID(d.id[:0], row)
	if _, again := d.seen[string(d.id)]; again {
		return nil
	}
	if err := d.memory.take(entryBytes + len(d.id)); err != nil {
		return err
	}
	d.seen[string(d.id)] = struct{}{}
	return d.step.add(row)
}

// page is the last step: OFFSET and LIMIT.
type page struct {
	ctx        context.Context
	skip, left int64
	width      int // of the result
	out        func([]crdt.Value) error
}

func (p *page) add(row []crdt.Value) error {
	if p.skip > 0 {
		p.skip--
		return nil
	}
	if err := p.ctx.Err(); err != nil {
		return err
	}
	if err := p.out(row[:p.width]); err != nil {
		return err
	}
	p.left--
	if p.left == 0 {
		return ErrEnough
	}
	return nil
}

func (p *page) end() error { return nil }
