package query

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// grouping makes a row of each group: its keys, then its aggregates.
type grouping struct {
	*planner
	keys       []*term
	aggregates []*aggregation
}

func isAggregate(e sql.Expr) bool {
	c, ok := e.(*sql.Call)
	return ok && scalar.IsAggregate(c)
}

// group translates GROUP BY. It returns nil if the query neither groups nor aggregates.
func (p *planner) group(items []item) (*grouping, error) {
	s := p.sel
	if len(s.GroupBy) == 0 && s.Having == nil && !slices.ContainsFunc(items, func(it item) bool { return has(it.expr, isAggregate) }) &&
		!slices.ContainsFunc(s.OrderBy, func(o sql.Order) bool { return has(o.Expr, isAggregate) }) {
		return nil, nil
	}
	g := &grouping{planner: p}
	for _, e := range s.GroupBy {
		if !is[*sql.Column](e) || p.nameOf(e) == "" { // here a column goes before an item of the same name
			i, err := p.itemOf(items, e, "GROUP BY")
			if err != nil {
				return nil, err
			}
			if i >= 0 {
				e = items[i].expr
			}
		}
		key, err := p.result(e, p.rows)
		if err != nil {
			return nil, err
		}
		g.keys = append(g.keys, key)
	}
	return g, nil
}

// scope is that of the rows of groups. It adds the aggregates that it meets.
func (g *grouping) scope(e sql.Expr, want scalar.Type) (scalar.Expr, bool, error) {
	if isAggregate(e) {
		x, err := g.aggregate(e.(*sql.Call))
		return x, true, err
	}
	if !has(e, is[*sql.Column]) || has(e, isAggregate) {
		return g.constants(e, want)
	}
	// Translations are compared, so that t.a is a. What fails here fails again in one of its parts, or is no key.
	x, err := scalar.Translate(e, scalar.Type{}, g.rows)
	if i := slices.IndexFunc(g.keys, func(key *term) bool { return key.Equal(x) }); i >= 0 && err == nil {
		if x.Type.Kind == scalar.Unknown { // a cast may change the type, and not the translation
			x.Type = g.keys[i].Type
		}
		return g.field(ofGroup, i, x.Type), true, nil
	}
	if !is[*sql.Column](e) {
		return g.constants(e, want)
	}
	if err == nil {
		err = sql.Errorf(e, sql.WrongGrouping, "it in GROUP BY, or in an aggregate such as max("+g.nameOf(e)+")", "column %s has no single value in a group", g.nameOf(e))
	}
	return x, true, err
}

// group is what is known of one group so far.
type group struct {
	keys []crdt.Value
	cell *crdt.Cell
}

// groupBytes is about what a group takes beside its values and its cell.
const groupBytes = int(unsafe.Sizeof(group{})) + entryBytes

// groups is the step that gathers rows into groups.
type groups struct {
	*grouping
	next   step
	memory *memory
	schema crdt.Schema
	index  map[string]int
	all    []group // in the order of their first rows
	order  crdt.Order

	row []crdt.Value
	id  []byte
}

func newGroups(g *grouping, m *memory, next step) *groups {
	s := &groups{grouping: g, next: next, memory: m, index: map[string]int{}, row: make([]crdt.Value, len(g.keys)+len(g.aggregates))}
	s.order.Source = &crdt.Source{}
	for _, a := range g.aggregates {
		s.schema.Ops, s.schema.Params = append(s.schema.Ops, a.op), append(s.schema.Params, a.param)
	}
	return s
}

func (s *groups) add(row []crdt.Value) error {
	keys := s.row[:len(s.keys)]
	taken, err := s.memory.evalAll(keys, s.keys, row)
	defer s.memory.give(taken)
	if err != nil {
		return err
	}
	s.id = appendID(s.id[:0], keys)
	i, ok := s.index[string(s.id)]
	if !ok {
		i, s.index[string(s.id)] = len(s.all), len(s.all)
		s.all = append(s.all, group{clone(keys), crdt.NewCell(&s.schema)})
		if err := s.memory.take(s.all[i].size() + len(s.id)); err != nil {
			return err
		}
	}
	cell := s.all[i].cell
	before := cell.Size()
	s.order.Offset++
	for col, a := range s.aggregates {
		added, err := a.add(cell, col, row, s.order)
		if err == nil && added >= largeValue { // a thousand such values must not all come before they are counted
			size := cell.Size()
			err, before = s.memory.take(size-before), size
		}
		if err != nil {
			return err
		}
	}
	return s.memory.take(cell.Size() - before)
}

func (g group) size() int { return groupBytes + sizeOf(g.keys) + g.cell.Size() }

func (s *groups) end() error {
	if len(s.all) == 0 && len(s.keys) == 0 { // aggregates of no rows have a row too
		s.all = append(s.all, group{cell: crdt.NewCell(&s.schema)})
		if err := s.memory.take(s.all[0].size()); err != nil {
			return err
		}
	}
	for i, g := range s.all {
		results := s.row[copy(s.row, g.keys):]
		for col, a := range s.aggregates {
			v, err := conform(a.at, g.cell.Result(col), a.Type)
			if err != nil {
				return err
			}
			results[col] = v
		}
		s.all[i] = group{}
		s.memory.give(g.size() - groupBytes) // so that sorting can have it
		if err := s.next.add(s.row); err != nil {
			return err
		}
	}
	return s.next.end()
}

// appendID appends bytes that are equal for rows whose values are equal.
func appendID(b []byte, row []crdt.Value) []byte {
	for _, v := range row {
		b = v.AppendKey(b)
	}
	return b
}
