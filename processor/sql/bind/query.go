package bind

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// This file has the entry for queries, and the relations that only they can read. A query runs once, over rows that stand still, so
// its plan keeps what that of a job must replace: subqueries and window functions stay in their expressions, and joins as they are written.

// Catalog is what a query can name. It also knows the types of expressions, since those depend on parameters and on its functions.
type Catalog interface {
	// Table returns the job, table or system table that FROM names.
	Table(*sql.From) (*Source, error)
	// Series returns the columns of a bound call after FROM.
	Series(*sql.From) ([]*logical.Field, error)
	// TypeOf returns the type of a bound expression. A parameter that has no type yet gets want, which may be zero.
	TypeOf(e sql.Expr, want sqltype.Type) (sqltype.Type, error)
	// CommonType is as scalar.Common.
	CommonType(list []sql.Expr, what string) (sqltype.Type, error)
	// Aggregates is as scalar.Aggregates.
	Aggregates(sql.Expr) bool
	// Count is called for each step of work. It may wait, or end the binding with an error.
	Count(at sql.Node) error
}

// Bounds of a query.
const (
	// MaxRelations bounds the relations of one FROM.
	MaxRelations = 63
	// MaxSelected is PostgreSQL's limit on a select list.
	MaxSelected = 1664
	// maxColumns bounds the columns of all nodes, since * makes many of a few bytes.
	maxColumns = 200_000
)

// Query returns the plan of a query. The error is an *sql.Error, that of the context, or one of the catalog.
func Query(ctx context.Context, q *sql.Select, catalog Catalog) (_ logical.Node, err error) {
	defer catch(&err)
	b := newBinder(ctx)
	b.catalog, b.subqueries = catalog, map[*sql.Subquery]sql.Expr{}
	b.forgetProperties()
	return b.query(q, environment{}, nil), nil
}

// inQuery reports whether a query is being bound, and not a job.
func (b *binder) inQuery() bool { return b.catalog != nil }

// countColumn takes a column from what a query may have.
func (b *binder) countColumn(at sql.Node) {
	if b.columns > maxColumns {
		fail(TooLarge(at))
	}
	check(b.catalog.Count(at))
}

// stored makes a relation that of the catalog's table of its name.
func (b *binder) stored(r *relation) {
	source, err := b.catalog.Table(r.from)
	check(err)
	b.scan(r, source)
}

// series makes a relation that of a function's rows.
func (b *binder) series(r *relation, env environment) {
	f := *r.from
	f.Call = (&scope{binder: b, environment: env}).operands(f.Call)
	fields, err := b.catalog.Series(&f)
	check(err)
	n := &logical.Series{Pos: f.Name.Pos, From: &f}
	n.Own = lists.Map(fields, func(field *logical.Field) *logical.Column { return b.newColumn(sql.NameAt(n, field.Name), field.Type) })
	r.node, r.items, r.names = n, itemsOf(n, n.Own), []string{cmp.Or(f.As.Text, f.Call.Name)}
	r.isValue = len(fields) == 1 && !sql.MakesRecords(f.Call)
}

// values returns the plan of VALUES.
func (b *binder) values(q *sql.Select, env environment) logical.Node {
	if len(q.Values[0]) > MaxSelected {
		fail(sql.Errorf(q, sql.TooComplex, "", "VALUES has more than %d columns", MaxSelected))
	}
	sc := &scope{binder: b, environment: env}
	n := &logical.Values{Pos: q.Pos, Rows: lists.Map(q.Values, func(row []sql.Expr) []sql.Expr { return lists.Map(row, sc.expr) })}
	for i := range n.Rows[0] {
		name := "column" + strconv.Itoa(i+1)
		t := b.commonType(lists.Map(n.Rows, func(row []sql.Expr) sql.Expr { return row[i] }), name+" of VALUES")
		n.Own = append(n.Own, b.newColumn(sql.NameAt(q, name), t))
	}
	return n
}

// withQueries returns the plan of a query that has WITH. Its entries are bound at once, so they may name the columns of outer queries.
func (b *binder) withQueries(q *sql.Select, env environment) logical.Node {
	n := &logical.With{Pos: q.Pos}
	for _, v := range q.With {
		if slices.ContainsFunc(n.Names, func(name sql.Name) bool { return name.Text == v.Name.Text }) {
			fail(sql.Errorf(v.Name, sql.DuplicateAlias, "another name", "WITH has %q twice", strict.Shorten(v.Name.Text)))
		}
		d := &Definition{Name: v.Name, names: rewrite.NamesOf(v.Columns)}
		if s := v.Select; q.Recursive && s.Compound != nil && s.Compound.Op == "UNION" && s.With == nil && !isSorted(s) {
			d.rows = b.recursion(*d, s.Compound, env)
		} else {
			d.rows = b.nested(s, env, nil)
		}
		if columns := len(d.rows.Columns()); len(d.names) > columns {
			fail(sql.TooManyNames(d.names, columns))
		}
		env = env.after(d)
		n.Names, n.Queries = append(n.Names, v.Name), append(n.Queries, d.rows)
	}
	rest := *q
	rest.With = nil
	n.Input = b.query(&rest, env, nil)
	return n
}

// recursion returns the plan of a UNION whose right side may read the rows of its last round, which self then stands for.
func (b *binder) recursion(self Definition, c *sql.Compound, env environment) logical.Node {
	first := b.nested(c.Left, env, nil)
	last := &logical.LastRound{Pos: self.Name.Pos}
	last.Own = lists.Map(first.Columns(), func(c *logical.Column) *logical.Column { return b.newColumn(c.Name, c.Type.Widened()) })
	self.rows = last
	next := b.nested(c.Right, env.after(&self), nil)
	checkWidth(c.Right, c, first, next)
	if !self.Read {
		return b.united(c, []logical.Node{first, next})
	}
	return &logical.Recursion{Pos: c.Pos, Name: self.Name, All: c.All, First: first, Next: next, Last: last}
}

// joinsAsWritten binds the FROM of a query, which may be nil. before has the relations that LATERAL and functions can name.
func (b *binder) joinsAsWritten(f *sql.From, before namespace, env environment) *operand {
	switch {
	case f == nil:
		return &operand{binder: b, env: env, node: &logical.Values{Rows: [][]sql.Expr{nil}}}
	case f.AsOf != nil:
		refuse(f.AsOf, "ASOF JOIN with a source of the table's changes; or a materialized view", "FOR SYSTEM_TIME needs earlier versions of rows, which a query can't read")
	case f.Join == nil:
		own := env
		if f.Lateral {
			own = env.within(before)
		}
		r := b.relation(f, own)
		return &operand{binder: b, env: env, from: f, names: namespace{r}, node: r.node}
	}
	j := *f.Join
	left := b.joinsAsWritten(j.Left, before, env)
	right := b.joinsAsWritten(j.Right, slices.Concat(before, left.names), env)
	for _, r := range right.names {
		if len(r.names) > 0 && left.names.named(r.names[0]) != nil {
			fail(sql.Errorf(j, sql.DuplicateAlias, "AS and another name after one of them", "FROM has %q twice", strict.Shorten(r.names[0])))
		}
	}
	if j.Natural {
		j.Using = sharedNames(j, left.names, right.names)
	}
	return left.join(&j, right)
}

// sharedNames returns the columns that both sides of a NATURAL JOIN have, in the order of the left.
func sharedNames(at sql.Node, left, right namespace) []sql.Name {
	listed := func(side namespace) []sql.Name {
		return lists.Map(side.all(&sql.Star{Pos: at.Place()}), func(item sql.Item) sql.Name { return item.As })
	}
	others := listed(right)
	return lists.Filter(listed(left), func(name sql.Name) bool { return slices.Contains(others, name) })
}
