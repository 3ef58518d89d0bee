package dialect

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/meaning"
)

// column is a column of a relation. It has the same name in the script's engine and in the translation.
type column struct {
	name      string
	typ       meaning.Type
	fields    []*field     // those of sources that it hands on as they are
	rolledUp  bool         // it is a key of grouping sets
	lastPlace *sql.Literal // of a DENSE_RANK that no WHERE has limited yet: the rows end there
	numbering *numbering   // that gives it; else nil
	ordered   bool         // its rows have passed a ranking or a window function
	translate func()       // what a source does when it is first read; else nil
}

// load makes the column ready to be read.
func (c *column) load() {
	if translate := c.translate; translate != nil {
		c.translate = nil
		translate()
	}
}

// handedOn returns the column as a query gives it that selects it.
func (c *column) handedOn(name string) column {
	return column{name: name, typ: c.typ, fields: c.fields, rolledUp: c.rolledUp, ordered: c.ordered}
}

// relation is what stands after FROM.
type relation struct {
	name    string // in the script
	native  string // in the translation; "" for the columns of USING
	columns []*column
	merged  []*column // USING has replaced them, unless the relation's name stands before them
	source  *source   // if it is one, read as it is
	input   *input    // if it is a table or a view, and not looked up at a time
	arrival arrival   // nil if it has none
	// constant gives the expression of a column, if the rows are written in the script.
	constant func(*column) sql.Expr
}

// scope has the names that the expressions of one SELECT can use.
type scope struct {
	*result
	outer     *scope
	with      *withQuery
	relations []*relation
	joins     bool // so columns need the names of their relations

	window    *groupWindow    // of GROUP BY; nil without
	gathered  *gathered       // the subquery that stands for all relations; mostly nil
	aliases   []sql.Item      // that GROUP BY and HAVING may use
	arguments []meaning.Typed // of the function whose body is translated
	takes     []sql.ColumnDef // its parameters
	stamps    bool            // the time of a record can stand for the current time
	grouped   bool            // an expression is of many records
}

// mention is a column as a name finds it.
type mention struct {
	*column
	of      *relation
	in      *scope
	members []sql.Name // the rest of the name
}

func reference(path ...sql.Name) *sql.Column { return &sql.Column{Pos: path[0].Pos, Path: path} }

func isCall(e sql.Expr, names ...string) bool {
	c, ok := e.(*sql.Call)
	return ok && slices.Contains(names, c.Name)
}

func (s *script) columnsNamed(columns []*column, n sql.Name) []*column {
	name := s.spelled(n).Text
	return lists.Filter(columns, func(c *column) bool { return c.name == name })
}

// lookUp returns the column of a name, in this scope or one around it. A relation's name comes before that of a column of rows.
func (sc *scope) lookUp(name *sql.Column) (_ mention, ok bool) {
	if sc == nil {
		return mention{}, false
	}
	sc.count(name, len(sc.relations))
	for _, skipped := range []int{1, 0, 2, 3} { // the names before the column's: its relation, database and catalog
		var found []mention
		for _, r := range sc.relations {
			if skipped >= len(name.Path) || (skipped > 0 && sc.spelled(name.Path[skipped-1]).Text != r.name) {
				continue
			}
			for _, c := range sc.columnsNamed(r.columns, name.Path[skipped]) {
				if skipped > 0 || !slices.Contains(r.merged, c) {
					found = append(found, mention{c, r, sc, name.Path[skipped+1:]})
				}
			}
		}
		if len(found) > 1 {
			refuse(name, "its relation's name before it", "several columns are named %q", strict.Shorten(found[0].name))
		}
		if found != nil {
			found[0].load()
			return found[0], true
		}
	}
	return sc.outer.lookUp(name)
}

func (sc *scope) mustFind(name *sql.Column) mention {
	m, ok := sc.lookUp(name)
	if !ok {
		var known []string
		for _, r := range sc.relations {
			known = append(known, lists.Map(r.columns, func(c *column) string { return c.name })...)
		}
		path := lists.Map(name.Path, func(n sql.Name) string { return n.Written })
		panic(sql.Errorf(name, sql.UnknownColumn, "a column of what stands after FROM", "unknown column %q%s",
			strict.Shorten(strings.Join(path, ".")), strict.DidYouMean(path[len(path)-1], known)))
	}
	return m
}

// columnOf returns the column that an expression consists of, or else an empty one.
func (sc *scope) columnOf(e sql.Expr) *column {
	if name, ok := e.(*sql.Column); ok {
		if m, ok := sc.lookUp(name); ok && len(m.members) == 0 {
			return m.column
		}
	}
	if isCall(e, "proctime") && sc.arriving() != nil {
		_, c := sc.arrived(e)
		return &c
	}
	return new(column)
}

// refer returns the expression that reads a column.
func (sc *scope) refer(at sql.Node, m mention) meaning.Typed {
	var ref sql.Expr = reference(named(at, m.name))
	if m.of.native != "" && (sc.joins || sc.outer != nil) {
		ref = reference(named(at, m.of.native), named(at, m.name))
	}
	if m.of.constant != nil {
		ref = m.of.constant(m.column)
	}
	if m.in.gathered != nil {
		ref = m.in.gathered.handOn(ref, *m.column)
	}
	x := meaning.Typed{Expr: ref, Type: m.typ}
	for _, member := range m.members {
		x = memberOf(x, member)
	}
	sc.count(at, x.Type.Size()/partMembers)
	return x
}

func memberOf(x meaning.Typed, name sql.Name) meaning.Typed {
	typ, ok := x.Type.Field(name)
	if !ok {
		panic(sql.Errorf(name, sql.UnknownColumn, "a member of a ROW", "unknown member %q", strict.Shorten(name.Written)))
	}
	return meaning.Typed{Expr: sql.MemberOf(x.Expr, name), Type: typ}
}

// expr translates an expression, which may be nil.
func (sc *scope) expr(e sql.Expr) meaning.Typed {
	if e == nil {
		return meaning.Typed{}
	}
	x := sc.rewrite(e, nil)
	sc.measure(x.Expr)
	return x
}

// rewrite has the engine's rules translate an expression. They ask part about each node but settled.
func (sc *scope) rewrite(e, settled sql.Expr) meaning.Typed {
	r := sc.Rewriter
	r.Joins = sc.mayJoin
	r.MayBeKey = func(e sql.Expr) bool { return sc.grouped && !hasPart(e, isAggregate) }
	return must(r.Rewrite(e, func(e sql.Expr) (x meaning.Typed, ok bool, _ error) {
		if e != settled {
			x = sc.part(e)
		}
		return x, x.Expr != nil, nil
	}))
}

// measure counts the parts of a translated expression. One that stands in it twice counts twice.
func (s *script) measure(e sql.Expr) {
	sql.Walk(e, func(e sql.Expr) bool {
		s.count(e, 1)
		switch e := e.(type) {
		case *sql.Literal:
			s.count(e, len(e.Text)/partBytes)
		case *sql.Column:
			s.count(e, (len(e.Path[0].Text)+len(e.Path[len(e.Path)-1].Text))/partBytes)
		case *sql.Cast:
			s.measureType(e, e.To)
		case *sql.Subquery:
			s.count(e, s.sizes[e.Query])
		case *sql.Call:
			if e.Over != nil {
				s.measure(&sql.Call{Pos: e.Pos, Args: e.Over.PartitionBy, OrderBy: e.Over.OrderBy})
			}
		}
		return true
	})
}

// measureType counts the members of a type that is written out.
func (s *script) measureType(at sql.Node, t sql.Type) {
	for _, member := range t.Parts {
		s.count(at, 1+len(member.Name.Written)/partBytes)
		s.measureType(at, member.Type)
	}
}

// part translates a node whose meaning depends on names. It returns nothing for others.
func (sc *scope) part(e sql.Expr) (none meaning.Typed) {
	switch e := e.(type) {
	case *sql.Column:
		return sc.name(e)
	case *sql.Param:
		if e.Number <= len(sc.arguments) {
			return sc.arguments[e.Number-1]
		}
	case *sql.Subquery:
		before := sc.parts
		q := sc.query(e.Query, sc.with, sc)
		refuseUnlimited(q.columns...)
		sc.sizes[q.Select] = sc.parts - before
		in := sc.expr(e.In)
		if e.In != nil {
			sc.UseAsKey(in.Type)
			sc.useAsKey(q.columns...)
		}
		x := meaning.Typed{Expr: &sql.Subquery{Pos: e.Pos, Exists: e.Exists, In: meaning.Unnamed(in.Expr), Query: q.Select}, Type: q.columns[0].typ}
		if e.Exists || e.In != nil {
			x.Type = sc.typeNamed("boolean")
		}
		return x
	case *sql.Call:
		return sc.call(e)
	}
	return none
}

func (s *script) typeNamed(name string, args ...int) meaning.Type {
	return s.Engine.TypeOf(sql.Type{Name: name, Args: args})
}

// name translates a column, a parameter or an alias.
func (sc *scope) name(e *sql.Column) meaning.Typed {
	if _, ok := sc.lookUp(e); !ok && len(e.Path) == 1 {
		is := func(n sql.Name) bool { return sc.spelled(n).Text == sc.spelled(e.Path[0]).Text }
		if i := slices.IndexFunc(sc.takes, func(def sql.ColumnDef) bool { return is(def.Name) }); i >= 0 {
			return sc.arguments[i]
		}
		if item, ok := lists.Find(sc.aliases, func(item sql.Item) bool { return is(item.As) }); ok {
			inner := *sc
			inner.aliases = nil
			return inner.expr(item.Expr)
		}
		if e.Path[0].Text == "_rw_kafka_timestamp" && len(sc.relations) == 1 && sc.relations[0].source != nil {
			sc.relations[0].source.byTimestamp = true
			return sc.refer(e, mention{column: sc.relations[0].arrival(), of: sc.relations[0], in: sc})
		}
	}
	return sc.refer(e, sc.mustFind(e))
}

// condition translates ON or WHERE. Where that compares the times of two relations, it may bound a join.
func (sc *scope) condition(e sql.Expr) sql.Expr {
	sql.Walk(e, func(e sql.Expr) bool {
		if b, ok := e.(*sql.Binary); ok && b.Op == "AND" {
			return true
		}
		if found := sc.mentions(e); ofSeveral(found) {
			for _, m := range found {
				sc.useAsTime(m.column)
			}
		}
		return false
	})
	return sc.expr(e).Expr
}

// mayJoin reports whether an equality is between relations, or has a subquery.
func (sc *scope) mayJoin(e *sql.Binary) bool {
	return ofSeveral(sc.mentions(e)) || hasPart(e, func(part sql.Expr) bool {
		_, ok := part.(*sql.Subquery)
		return ok
	})
}

// mentions returns the columns that an expression names.
func (sc *scope) mentions(e sql.Expr) (found []mention) {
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
