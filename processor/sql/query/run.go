package query

import (
	"errors"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/sql"
)

// step is one thing that happens to the rows of a query. It hands them to the next step at once, or at its end.
type step interface {
	// add takes a row, which it neither changes nor keeps.
	add(row []crdt.Value) error
	end() error
}

// run is that of the SELECT's table.
func (p *selection) run(r request) error { return p.runWith(r, len(p.items)) }

// runWith is run for rows that have some number of the values.
func (p *selection) runWith(r request, width int) error {
	last, err := p.page(r.row, width)
	if err != nil || last.left == 0 {
		return err
	}
	memory := p.memory.part()
	defer memory.release()
	first := p.steps(memory, last)
	if err = p.read(r, first); err == nil {
		err = first.end()
	}
	if last.full && errors.Is(err, ErrEnough) { // else it is that of a query further out
		return nil
	}
	return err
}

// read gives a step the rows of FROM that pass WHERE.
func (p *selection) read(r request, first step) error {
	if p.row == nil { // planning has ended, so the number of slots is final
		p.row = make([]crdt.Value, len(p.slots))
		p.narrow(r.bounds)
		var others []*condition
		p.gate, others = divide(p.where, outside)
		p.producer = p.arrange(p.from, others, r.again)
		if !r.again && p.needsOnlyEdges() {
			p.producer = p.edgesOr(p.producer, others)
		}
	}
	if ok, err := p.holds(p.gate); !ok {
		return err
	}
	return p.producer(func() error { return first.add(p.row) })
}

// steps returns the first step of a SELECT. They are made from the last.
func (p *selection) steps(m *memory, last *page) step {
	var s step = last
	if p.order != nil {
		most := last.skip + min(last.left, noLimit-last.skip)
		if p.withTies {
			most = noLimit
		}
		s = &sorter{planner: p.planner, keys: p.order, most: most, memory: m, next: s}
	}
	if p.distinct {
		s = distinct{newTally(m).firsts(s.add), s}
	}
	if p.distinctOn != nil {
		s = &leaders{on: p.distinctOn, order: p.order, index: map[string]int{}, memory: m, next: s}
	}
	s = &projection{terms: p.values, row: make([]crdt.Value, len(p.values)), memory: m, step: s}
	if p.sets.calls != nil {
		s = expander{p.sets, s}
	}
	if p.qualify != nil {
		s = filter{p.qualify, s}
	}
	if p.windows.calls != nil {
		s = p.windows.step(m.part(), s)
	}
	if p.groups != nil {
		s = newGroups(p.groups, m, filter{p.having, s})
	}
	return s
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
	firsts sink
	step
}

func (d distinct) add(row []crdt.Value) error { return d.firsts(row) }

// leaders is the step of DISTINCT ON. It holds one row for each key: the first by ORDER BY.
type leaders struct {
	on     []int
	order  ordering
	index  map[string]int
	rows   [][]crdt.Value
	id     []byte
	memory *memory
	next   step
}

func (l *leaders) add(row []crdt.Value) error {
	l.id = l.id[:0]
	for _, i := range l.on {
		l.id = row[i].AppendKey(l.id)
	}
	i, known := l.index[string(l.id)]
	if !known {
		l.index[string(l.id)] = len(l.rows)
		l.rows = append(l.rows, clone(row))
		return l.memory.take(entryBytes + len(l.id) + sliceBytes + sizeOf(row))
	}
	if l.order.compare(row, l.rows[i]) >= 0 {
		return nil
	}
	l.memory.give(sizeOf(l.rows[i]))
	l.rows[i] = clone(row)
	return l.memory.take(sizeOf(row))
}

func (l *leaders) end() error {
	for i, row := range l.rows {
		l.rows[i] = nil
		l.memory.give(sizeOf(row)) // so that sorting can have it
		if err := l.next.add(row); err != nil {
			return err
		}
	}
	return l.next.end()
}

// noLimit is the limit of a query without one.
const noLimit = math.MaxInt64

// page is the last step: OFFSET and LIMIT.
type page struct {
	of         *selection
	skip, left int64
	last       []crdt.Value // the row that others may tie with. The sorter holds it
	full       bool
	width      int
	out        sink
}

func (p *selection) page(out sink, width int) (*page, error) {
	skip, err := p.offset.count("OFFSET", negativeOffset, 0)
	if err != nil {
		return nil, err
	}
	left, err := p.limit.count("LIMIT", negativeLimit, noLimit)
	return &page{of: p, skip: skip, left: left, width: width, out: out}, err
}

// count returns the number of LIMIT or OFFSET. Null is as if the clause were left out.
func (t *term) count(clause string, negative sql.Code, without int64) (int64, error) {
	if t == nil {
		return without, nil
	}
	v, err := t.eval(nil)
	switch {
	case err != nil || v.IsNull():
		return without, err
	case v.Int() < 0:
		return 0, sql.Errorf(t.at, negative, "", "%s must not be negative", clause)
	}
	return v.Int(), nil
}

func (p *page) add(row []crdt.Value) error {
	if err := p.of.tick(); err != nil {
		return err
	}
	if p.skip > 0 {
		p.skip--
		return nil
	}
	if p.left <= 0 && p.of.order.compare(p.last, row) != 0 {
		return p.stop()
	}
	if err := p.out(row[:p.width]); err != nil {
		return err
	}
	p.left--
	p.last = row
	if p.left == 0 && !p.of.withTies {
		return p.stop()
	}
	return nil
}

func (p *page) stop() error {
	p.full = true
	return ErrEnough
}

func (p *page) end() error { return nil }
