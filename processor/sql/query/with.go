package query

import (
	"cmp"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/pgcatalog"
)

// namedQuery is an entry of WITH. One that is used once streams its rows. One that is used more often runs once and holds them, so that
// all uses see the same.
type namedQuery struct {
	*planner
	surroundings // of its definition, which has the entries before it
	name         sql.Name
	query        logical.Node
	table        *table
	varies       bool // with the runs of the subquery that defines it
	uses         int
	held         *store // nil until then
}

// find returns the entry that has a query, or nil. q may be nil.
func (q *namedQuery) find(query logical.Node) *namedQuery {
	if q == nil || q.query == query {
		return q
	}
	return q.with.find(query)
}

// use returns the entry's rows for a FROM, which stands in the subquery of k.
func (q *namedQuery) use(k *link) *table {
	q.uses++
	if q.varies {
		for ; k != q.outer; k = k.scope.outer {
			k.volatile = true
			k.used++
		}
		k.used++
	}
	return &table{columns: q.table.columns, window: q.table.window, run: q.run}
}

func (q *namedQuery) run(r request) error {
	if q.held == nil {
		if q.uses == 1 && !q.varies {
			return q.table.run(r)
		}
		q.held = q.newStore()
		if err := q.table.run(request{again: q.varies, row: q.held.add}); err != nil {
			q.drop()
			return err
		}
	}
	for _, row := range q.held.rows {
		if err := q.spend(q.name); err != nil {
			return err
		}
		if err := r.row(row); err != nil {
			return err
		}
	}
	return nil
}

func (q *namedQuery) newStore() *store {
	return &store{memory: q.memory.part(), slots: upTo(len(q.table.columns))}
}

func (q *namedQuery) drop() {
	if q.held != nil {
		q.held.memory.release()
		q.held = nil
	}
}

// withQueries translates a query that has WITH.
func (p *planner) withQueries(n *logical.With, around surroundings) (*table, error) {
	var all []*namedQuery
	for i, query := range n.Queries {
		before := around.outer.uses()
		t, err := p.table(query, around)
		if err != nil {
			return nil, err
		}
		around.with = &namedQuery{planner: p, surroundings: around, name: n.Names[i], query: query, table: cmp.Or(t.inFrom, t), varies: around.outer.uses() != before}
		all = append(all, around.with)
	}
	t, err := p.table(n.Input, around)
	if err != nil {
		return nil, err
	}
	whole := droppingAfter(t, all)
	if t.inFrom != nil {
		whole.inFrom = droppingAfter(t.inFrom, all)
	}
	return whole, nil
}

// droppingAfter returns a table that frees the rows of some entries after each run, unless the next one has the same.
func droppingAfter(t *table, all []*namedQuery) *table {
	return &table{columns: t.columns, untyped: t.untyped, window: t.window, run: func(r request) error {
		err := t.run(r)
		for _, q := range all {
			if q.varies || !r.again {
				q.drop()
			}
		}
		return err
	}}
}

// recursion translates a UNION whose right side reads the rows that its last round has made.
func (p *planner) recursion(n *logical.Recursion, around surroundings) (*table, error) {
	first, err := p.table(n.First, around)
	if err != nil {
		return nil, err
	}
	columns := lists.Map(first.columns, func(c Column) Column { return Column{c.Name, c.Type.Widened()} })
	k := &link{scope: p.level(around).rows()}
	last := &namedQuery{planner: p, surroundings: k.inside(), name: n.Name, query: n.Last, table: &table{columns: columns}, varies: true}
	right, err := p.table(n.Next, surroundings{outer: k, with: last})
	if err != nil {
		return nil, err
	}
	c := &logical.Union{Pos: n.Pos, Op: "UNION", All: n.All}
	round := &table{columns: right.columns, untyped: right.untyped, run: func(r request) error {
		if err := k.bind(nil); err != nil {
			return err
		}
		return right.run(r)
	}}
	sides, err := p.unified(c, &table{columns: columns, run: first.run}, round)
	if err != nil {
		return nil, err
	}
	for i, column := range sides[0].columns {
		if was := columns[i].Type; pgcatalog.TypeOf(column.Type).OID != pgcatalog.TypeOf(was).OID && was.Alias == "" {
			return nil, sql.Errorf(c, sql.WrongType, "a cast on the left of UNION", "column %s begins as %s, and goes on as %s", column.Name, was, column.Type)
		}
	}
	if last.uses > 1 {
		return nil, sql.Errorf(n.Name, wrongRecursion, "", "%s reads itself more than once", strict.Shorten(n.Name.Text))
	}
	return &table{columns: columns, run: func(r request) error { return last.recur(sides[0], sides[1], c.All, r) }}, nil
}

// recur runs rounds until one makes no rows. q holds those of the round before.
func (q *namedQuery) recur(first, next *table, all bool, r request) error {
	var made *store
	add := func(row []crdt.Value) error {
		if err := made.add(row); err != nil {
			return err
		}
		return r.row(row)
	}
	if !all {
		seen := newTally(q.memory.part())
		defer seen.memory.release()
		add = seen.firsts(add)
	}
	defer q.drop()
	for round := first; ; round = next {
		made = q.newStore()
		err := round.run(request{again: r.again || round == next, row: add})
		q.drop()
		q.held = made
		if err = cmp.Or(err, q.spend(q.name)); err != nil || made.rows == nil {
			return err
		}
	}
}
