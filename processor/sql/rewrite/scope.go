package rewrite

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// Column is a column of a relation. It has the same name in the dialect and in the translation.
type Column struct {
	Name      string
	Type      transpile.Type
	Origins   []any      // the dialect's fields of sources that it hands on as they are
	RolledUp  bool       // it is a key of grouping sets
	Numbering *Numbering // that gives it; else nil
	Ordered   bool       // its rows have passed a ranking or a window function
	Translate func()     // what a source does when it is first read; else nil

	lastPlace *sql.Literal // of a DENSE_RANK that no WHERE has limited yet: the rows end there
	windowsBy *Column      // if it is the arrival of rows that are aggregated in windows: the time of those; else nil
	isBound   bool         // it is window_start or window_end of windows after FROM, and in no row null
	naming
}

// Load makes the column ready to be read.
func (c *Column) Load() {
	if translate := c.Translate; translate != nil {
		c.Translate = nil
		translate()
	}
}

// handedOn returns the column as a query gives it that selects it.
func (c *Column) handedOn(name string) Column {
	return Column{Name: name, Type: c.Type, Origins: c.Origins, RolledUp: c.RolledUp, Ordered: c.Ordered, windowsBy: c.windowsBy}
}

// Relation is what stands after FROM.
type Relation struct {
	Columns []*Column
	Input   *Input  // if it is a table or a view
	Arrival Arrival // nil if it has none
	// Constant gives the expression of a column, if the rows are written in the file, or are those of a set-returning function.
	Constant func(*Column) sql.Expr

	name     string    // as it is written
	alias    string    // in the translation; "" for the columns of USING
	merged   []*Column // USING has replaced them, unless the relation's name stands before them
	lookedUp bool      // it has FOR SYSTEM_TIME
	opaque   bool      // only the planner knows its columns
	whole    *Column   // what its name alone stands for, if it is a function of one column; else nil

	declared    string              // the name of its source or view
	hasUnlisted func(sql.Name) bool // as of an Input
}

// requireColumns refuses * or NATURAL over a relation whose columns are not known.
func (r *Relation) requireColumns(at sql.Node) {
	if r.opaque {
		refuse(at, "the columns by name, or a CAST of the argument of UNNEST to its type", "the columns of UNNEST of a computed value can't be listed in this query")
	}
}

// Scope has the names that the expressions of one SELECT can use.
type Scope struct {
	*Binder
	Outer     *Scope
	Relations []*Relation
	Arguments []transpile.Typed // of the function whose body is translated
	Takes     []sql.ColumnDef   // its parameters
	Stamps    bool              // the time of a record can stand for the current time
	Filters   bool              // an expression is part of WHERE, ON or HAVING
	Grouped   bool              // an expression is of many records
	WindowsBy *Column           // the time of the windows that the query cuts; nil without

	recognition *recognition // nil outside the measures and conditions of MATCH_RECOGNIZE

	with       *withQuery
	joins      bool         // so columns need the names of their relations
	afterJoins sql.Expr     // the translated conditions with subqueries that have moved from ON to WHERE
	lacksSides bool         // one of the joins is an outer one
	window     *groupWindow // of GROUP BY; nil without
	gathered   *gathered    // the subquery that stands for all relations; mostly nil
	aliases    []sql.Item   // that an expression may use
	selected   []sql.Item   // whose names an expression of Watershed's SQL may use; the planner replaces those that are not among aliases
	current    *sql.Item    // of those, the one that is being bound; else nil
}

// mention is a column as a name finds it.
type mention struct {
	*Column
	of      *Relation
	in      *Scope
	members []sql.Name // the rest of the name
}

// ColumnsNamed returns those of some columns that have a name.
func (p *Pass) ColumnsNamed(columns []*Column, n sql.Name) []*Column {
	name := p.Spelled(n).Text
	return lists.Filter(columns, func(c *Column) bool { return c.Name == name })
}

// lookUp returns the column of a name, in this scope or one around it. A relation's name comes before that of a column of rows.
func (sc *Scope) lookUp(name *sql.Column) (_ mention, ok bool) {
	sc.Count(name, len(sc.Relations))
	name = sc.withDots(name)
	for _, skipped := range []int{1, 0, 2, 3} { // the names before the column's: its relation, database and catalog
		var found []mention
		for _, r := range sc.Relations {
			if skipped >= len(name.Path) || (skipped > 0 && sc.Spelled(name.Path[skipped-1]).Text != r.name) {
				continue
			}
			for _, c := range sc.ColumnsNamed(r.Columns, name.Path[skipped]) {
				members := name.Path[skipped+1:]
				if (skipped > 0 || !slices.Contains(r.merged, c)) && !c.isHidden() && (!sc.isNative() || c.mayHave(members)) {
					found = append(found, mention{c, r, sc, members})
				}
			}
		}
		if len(found) > 1 && sc.isNative() && (len(found[0].members) > 0 || !differ(found)) { // the planner compares their expressions
			return mention{}, false
		}
		if len(found) > 1 {
			panic(sql.Ambiguous(name, found[0].Name))
		}
		if found != nil {
			found[0].Load()
			return found[0], true
		}
	}
	for _, r := range sc.Relations {
		if r.whole != nil && len(name.Path) == 1 && sc.Spelled(name.Path[0]).Text == r.whole.Name {
			return mention{Column: r.whole, of: r, in: sc}, true
		}
	}
	if sc.Outer == nil || (sc.asWritten && (sc.mayHave(name) || sc.Outer.selects(name))) {
		return mention{}, false
	}
	return sc.Outer.lookUp(name)
}

// withDots returns a name in which the parts that spell one of the scope's columns, such as user.id, are one.
func (sc *Scope) withDots(name *sql.Column) *sql.Column {
	for skipped := 0; sc.isNative() && skipped < min(2, len(name.Path)-1); skipped++ {
		whole := sql.NameAt(name.Path[skipped], sql.Dotted(name.Path[skipped:]))
		if slices.ContainsFunc(sc.Relations, func(r *Relation) bool { return sc.ColumnsNamed(r.Columns, whole) != nil }) {
			return sql.Reference(append(slices.Clone(name.Path[:skipped]), whole)...)
		}
	}
	return name
}

// mustFind is lookUp for a name that must be a column. For one that only the planner may find, it returns a column without a type.
func (sc *Scope) mustFind(name *sql.Column) mention {
	m, ok := sc.lookUp(name)
	switch {
	case ok:
		return m
	case sc.isNative():
		sc.require(name)
		return mention{Column: &Column{Name: name.Path[len(name.Path)-1].Text}, of: new(Relation), in: sc}
	}
	var known []string
	for _, r := range sc.Relations {
		known = append(known, lists.Map(r.Columns, func(c *Column) string { return c.Name })...)
	}
	path := lists.Map(name.Path, func(n sql.Name) string { return n.Written })
	panic(sql.Errorf(name, sql.UnknownColumn, sql.ColumnInFrom, "column %q does not exist%s",
		strict.Shorten(strings.Join(path, ".")), strict.DidYouMean(path[len(path)-1], known)))
}

// Find returns the column of a name, which must exist.
func (sc *Scope) Find(name sql.Name) *Column { return sc.mustFind(sql.Reference(name)).Column }

// isOwnBound reports whether an expression is a bound of each row's window.
func (sc *Scope) isOwnBound(e sql.Expr) bool {
	return sc.isNative() && sc.ColumnOf(e).isBound && !sc.lacksSides
}

// Read returns the expression that reads a column of one of the scope's relations.
func (sc *Scope) Read(at sql.Node, r *Relation, c *Column) transpile.Typed {
	return sc.refer(at, mention{Column: c, of: r, in: sc})
}

// ColumnOf returns the column that an expression consists of, or else an empty one.
func (sc *Scope) ColumnOf(e sql.Expr) *Column {
	if name, ok := e.(*sql.Column); ok {
		if m, ok := sc.lookUp(name); ok && len(m.members) == 0 {
			return m.Column
		}
	}
	if sql.IsCall(e, "proctime") && sc.Arriving() != nil {
		_, c := sc.Arrived(e)
		return &c
	}
	return new(Column)
}

// refer returns the expression that reads a column.
func (sc *Scope) refer(at sql.Node, m mention) transpile.Typed {
	var ref sql.Expr = sql.Reference(sql.NameAt(at, m.Name))
	if m.of.alias != "" && (sc.joins || sc.Outer != nil) {
		ref = sql.Reference(sql.NameAt(at, m.of.alias), sql.NameAt(at, m.Name))
	}
	if m.of.Constant != nil {
		ref = m.of.Constant(m.Column)
	}
	if m.in.gathered != nil {
		ref = m.in.gathered.handOn(ref, *m.Column)
	}
	x := transpile.Typed{Expr: ref, Type: m.Type}
	for _, member := range m.members {
		x = sc.memberOf(x, member)
	}
	sc.Count(at, x.Type.Size()/partMembers)
	return x
}

func (p *Pass) memberOf(x transpile.Typed, name sql.Name) transpile.Typed {
	typ, ok := x.Type.Field(name)
	if !ok && !p.isNative() {
		panic(sql.Errorf(name, sql.UnknownColumn, "a member of a ROW", "field %q does not exist in the row", strict.Shorten(name.Written)))
	}
	return transpile.Typed{Expr: sql.MemberOf(x.Expr, name), Type: typ}
}

// Expr translates an expression, which may be nil.
func (sc *Scope) Expr(e sql.Expr) transpile.Typed {
	if e == nil {
		return transpile.Typed{}
	}
	x := sc.Translate(e, nil)
	sc.measure(x.Expr)
	return x
}

// Translate has the engine's rules translate an expression. They ask part about each node but settled.
func (sc *Scope) Translate(e, settled sql.Expr) transpile.Typed {
	r := sc.Rewriter
	r.Joins = sc.mayJoin
	r.MayBeKey = func(e sql.Expr) bool { return sc.Grouped && !sql.HasPart(e, scalar.Aggregates) }
	x, err := r.Rewrite(e, func(e sql.Expr) (x transpile.Typed, ok bool, _ error) {
		if e != settled {
			x = sc.part(e)
		}
		return x, x.Expr != nil, nil
	})
	if err != nil {
		panic(err)
	}
	return x
}

// part translates a node whose meaning depends on names. It returns nothing for others.
func (sc *Scope) part(e sql.Expr) (none transpile.Typed) {
	if sc.recognition != nil {
		if x := sc.ofMatch(e); x.Expr != nil {
			return x
		}
	}
	switch e := e.(type) {
	case *sql.Column:
		return sc.name(e)
	case *sql.Param:
		if e.Number <= len(sc.Arguments) {
			return sc.Arguments[e.Number-1]
		}
	case *sql.Index:
		return sc.selectedColumn(e)
	case *sql.Binary, *sql.In:
		if items := sc.itemwise(e); items != nil && !sc.asWritten {
			return sc.Expr(items)
		}
	case *sql.Quantified:
		return sc.quantified(e)
	case *sql.Subquery:
		if e.Array {
			return sc.collect(e)
		}
		before := sc.parts
		q := sc.query(sc.withFrom(sc.queryOf(e)), sc.with, sc)
		RefuseUnlimited(q.Columns...)
		sc.sizes[q.Select] = sc.parts - before
		in := sc.Expr(e.In)
		if e.In != nil {
			sc.UseAsKey(in.Type)
			sc.UseAsKeys(q.Columns...)
		}
		x := transpile.Typed{Expr: &sql.Subquery{Pos: e.Pos, Exists: e.Exists, In: transpile.Unnamed(in.Expr), Query: q.Select}, Type: q.Columns[0].Type}
		if e.Exists || e.In != nil {
			x.Type = sc.TypeNamed("boolean")
		}
		return x
	case *sql.Call:
		if sc.givesRows(e) {
			return sc.selectedRows(e)
		}
		if x := sc.wholeRow(e); x.Expr != nil {
			return x
		}
		if x := sc.dialect.Node(sc, e); x.Expr != nil || !boundCall.MatchString(e.Name) {
			return x
		}
		return sc.groupBound(e)
	}
	return none
}

// itemwise returns a comparison of rows as one of their items, and nil for other expressions. A script's engine has its own rules.
func (p *Pass) itemwise(e sql.Expr) sql.Expr {
	if !p.isNative() {
		return nil
	}
	return sql.Itemwise(e)
}

// queryOf returns the query of a subquery. The planner ignores an ORDER BY after EXISTS, so running jobs may have any name in it.
func (sc *Scope) queryOf(e *sql.Subquery) *sql.Select {
	if !sc.asWritten || !e.Exists {
		return e.Query
	}
	unordered := *e.Query
	unordered.OrderBy = nil
	return &unordered
}

// name translates a column, a parameter or an alias.
func (sc *Scope) name(e *sql.Column) transpile.Typed {
	m, found := sc.lookUp(e)
	if !found && len(e.Path) == 1 {
		is := func(n sql.Name) bool { return sc.Spelled(n).Text == sc.Spelled(e.Path[0]).Text }
		if i := slices.IndexFunc(sc.Takes, func(def sql.ColumnDef) bool { return is(def.Name) }); i >= 0 {
			return sc.Arguments[i]
		}
		if i := slices.IndexFunc(sc.aliases, func(item sql.Item) bool { return is(item.As) }); i >= 0 && !sc.asWritten {
			inner := *sc
			inner.aliases = sc.aliases[:i]
			return inner.Expr(sc.aliases[i].Expr)
		}
		if x := sc.dialect.Node(sc, e); x.Expr != nil {
			return x
		}
	}
	// A column that only the planner knows may have this name, and may hide that of an outer query.
	switch {
	case !sc.isNative():
	case !found && sc.gathered != nil:
		return transpile.Typed{Expr: sc.gathered.handOn(e, *sc.mustFind(e).Column)}
	case !found:
		sc.require(e)
		return transpile.Typed{Expr: e}
	case m.in != sc && sc.Relations != nil && m.of.Constant == nil && m.in.gathered == nil:
		return transpile.Typed{Expr: e}
	}
	return sc.refer(e, sc.mustFind(e))
}

// condition translates ON or WHERE. Where that compares the times of two relations, it may bound a join.
func (sc *Scope) condition(e sql.Expr) sql.Expr {
	sql.Walk(e, func(e sql.Expr) bool {
		if b, ok := e.(*sql.Binary); ok && b.Op == "AND" {
			return true
		}
		if found := sc.mentions(e); ofSeveral(found) {
			for _, m := range found {
				sc.dialect.UseAsTime(m.Column)
			}
		}
		return false
	})
	return sc.filter(e)
}

// filter translates an expression that decides which rows there are.
func (sc *Scope) filter(e sql.Expr) sql.Expr {
	sc.Filters = true
	defer func() { sc.Filters = false }()
	return sc.Expr(e).Expr
}

// mayJoin reports whether an equality is between relations, or has a subquery.
func (sc *Scope) mayJoin(e *sql.Binary) bool {
	return ofSeveral(sc.mentions(e)) || sql.HasPart(e, isNode[*sql.Subquery])
}

// mentions returns the columns that an expression names.
func (sc *Scope) mentions(e sql.Expr) (found []mention) {
	sql.Walk(e, func(e sql.Expr) bool {
		if name, ok := e.(*sql.Column); ok {
			if m, ok := sc.lookUp(name); ok {
				found = append(found, m)
			}
		}
		return true
	})
	return found
}

// ofSeveral reports whether columns are of more than one relation.
func ofSeveral(found []mention) bool {
	return slices.ContainsFunc(found, func(m mention) bool { return m.of != found[0].of })
}
