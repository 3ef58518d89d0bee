package query

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// compound translates UNION, INTERSECT or EXCEPT. Its branches are combined from the left, two at a time.
func (p *planner) compound(c *logical.Union, around surroundings) (*table, error) {
	branches, err := each(c.Branches, func(n logical.Node) (*table, error) { return p.table(n, around) })
	for err == nil && len(branches) > 1 {
		branches[1], err = p.combined(c, branches[0], branches[1])
		branches = branches[1:]
	}
	if err != nil {
		return nil, err
	}
	return branches[0], nil
}

func (p *planner) combined(c *logical.Union, left, right *table) (*table, error) {
	sides, err := p.unified(c, left, right)
	if err != nil {
		return nil, err
	}
	left, right = sides[0], sides[1]
	return &table{columns: left.columns, run: func(r request) error {
		memory := p.memory.part()
		defer memory.release()
		if !c.All {
			r.row = newTally(memory).firsts(r.row)
		}
		if c.Op != "UNION" {
			return compare(c, left, right, newTally(memory), r)
		}
		if err := left.run(r); err != nil {
			return err
		}
		return right.run(r)
	}}, nil
}

// compare runs INTERSECT or EXCEPT.
func compare(c *logical.Union, left, right *table, others *tally, r request) error {
	out := r.row
	r.row = func(row []crdt.Value) error {
		_, err := others.add(row)
		return err
	}
	if err := right.run(r); err != nil {
		return err
	}
	r.row = func(row []crdt.Value) error {
		shared := (c.All && others.remove(row)) || (!c.All && others.count(row) > 0)
		if shared != (c.Op == "INTERSECT") {
			return nil
		}
		return out(row)
	}
	return left.run(r)
}

// unified returns both sides with the types that their columns have in common, and the names of the left.
func (p *planner) unified(c *logical.Union, left, right *table) ([]*table, error) {
	n := len(left.columns)
	s, values := p.over(c, typesOf(slices.Concat(left.columns, right.columns))...)
	columns := slices.Clone(left.columns)
	var terms [2][]*term
	for i := range columns {
		both := []sql.Expr{cmp.Or(left.untyped[i], values[i]), cmp.Or(right.untyped[i], values[n+i])}
		pair, err := s.alike(both, fmt.Sprintf("column %d of %s", i+1, c.Op))
		if err == nil && (c.Op != "UNION" || !c.All) {
			pair, err = each(pair, s.asKey)
		}
		if err != nil {
			return nil, err
		}
		columns[i].Type = pair[0].Type
		terms[0] = append(terms[0], pair[0])
		terms[1] = append(terms[1], pair[1])
	}
	return []*table{converted(left, columns, terms[0], 0), converted(right, columns, terms[1], n)}, p.memory.take(n * columnBytes)
}

// converted returns a table of terms, which read the rows of t from the slot first on.
func converted(t *table, columns []Column, terms []*term, first int) *table {
	in := make([]crdt.Value, first+len(terms))
	out := make([]crdt.Value, len(terms))
	return &table{columns: columns, run: func(r request) error {
		bounds := maps.Clone(r.bounds)
		maps.DeleteFunc(bounds, func(i int, _ Bound) bool { return !terms[i].bare })
		return t.run(request{bounds: bounds, again: r.again, row: func(row []crdt.Value) error {
			copy(in[first:], row)
			if err := evalAll(out, terms, in); err != nil {
				return err
			}
			return r.row(out)
		}})
	}}
}

// valuesList translates the rows of VALUES.
func (l *level) valuesList(values [][]sql.Expr) (*table, error) {
	t := new(table)
	rows := make([][]*term, len(values))
	for i := range values[0] {
		name := "column" + strconv.Itoa(i+1)
		terms, err := l.rows().alike(lists.Map(values, func(row []sql.Expr) sql.Expr { return row[i] }), name+" of VALUES")
		if err != nil {
			return nil, err
		}
		t.columns = append(t.columns, Column{name, terms[0].Type})
		for n := range rows {
			rows[n] = append(rows[n], terms[n])
		}
	}
	t.run = func(r request) error {
		values := make([]crdt.Value, len(t.columns))
		for _, terms := range rows {
			taken, err := l.memory.evalAll(values, terms, nil)
			if err == nil {
				err = r.row(values)
			}
			l.memory.give(taken)
			if err != nil {
				return err
			}
		}
		return nil
	}
	return t, nil
}
