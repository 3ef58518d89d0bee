package sqljob

import (
	"cmp"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// operand is the rows of a node: the open stage that gives them, and what stands for the node's columns in that.
type operand struct {
	*planner
	rows      *stage
	relations []*relation
	alias     string // what a join calls the rows, or "" for the kind of their stage
}

// relation has the columns that one node has added.
type relation struct {
	values  map[*logical.Column]sql.Expr // over the stage that was open then
	joined  bool                         // it is a side of a join, or part of one
	mayLack bool                         // an outer join has made rows without it
	// path has what has happened to its rows since. A column follows it only when it is read, so joins hand on no others.
	path []passage
}

// passage takes an expression through a stage or into a join. A window's bound is the row's window, unless it is asked for as a value.
type passage func(e sql.Expr, at sql.Pos, asValue bool) sql.Expr

// operandOf returns the rows of a stage whose items stand for some columns.
func (p *planner) operandOf(s *stage, columns []*logical.Column) *operand {
	o := &operand{planner: p, rows: s}
	o.add(columns, sql.Expressions(s.items))
	return o
}

// add says which expressions of the open stage some columns are.
func (o *operand) add(columns []*logical.Column, values []sql.Expr) {
	r := &relation{values: map[*logical.Column]sql.Expr{}}
	for i, c := range columns {
		r.values[c] = values[i]
	}
	o.relations = append(slices.Clip(o.relations), r)
}

// addHidden gives the operand a column that the logical plan lacks, for the conditions of a join.
func (o *operand) addHidden(at sql.Node, value sql.Expr) sql.Expr {
	c := new(logical.Column)
	o.add([]*logical.Column{c}, []sql.Expr{value})
	return c.At(at)
}

// owns reports whether an expression names columns, and only the operand's.
func (o *operand) owns(e sql.Expr) bool {
	columns := logical.ColumnsIn(e)
	return columns != nil && lists.All(columns, func(c *logical.Column) bool { return o.relationOf(c) != nil })
}

// relationOf returns the relation that has a column, or nil.
func (o *operand) relationOf(c *logical.Column) *relation {
	r, _ := lists.Find(o.relations, func(r *relation) bool { return r.values[c] != nil })
	return r
}

// pass adds to the path of each relation.
func (o *operand) pass(p passage) {
	for _, r := range o.relations {
		r.path = append(r.path, p)
	}
}

// move is pass for what treats all expressions alike.
func (o *operand) move(rewrite func(sql.Expr) sql.Expr) {
	o.pass(func(e sql.Expr, _ sql.Pos, _ bool) sql.Expr { return rewrite(e) })
}

// advance takes the operand's rows a step further. Its columns follow them through the stages that this closes.
func (o *operand) advance(step func(*stage) (*stage, error)) error {
	last, err := step(o.rows)
	for ; err == nil && o.rows != last; o.rows = o.rows.next {
		closed := o.rows
		o.move(func(e sql.Expr) sql.Expr {
			if o.lost == nil {
				e, o.lost = closed.handOn(e, "")
			}
			return e
		})
	}
	return err
}

// follow takes one of the relation's values along its path. A bound that stays the row's window is only null where it is read as a value.
func (r *relation) follow(value sql.Expr, at sql.Pos, asValue bool) sql.Expr {
	along := func(asValue bool) sql.Expr {
		placed := func(e sql.Expr) sql.Expr {
			if c := columnOf(e); c != nil {
				return c.at(at)
			}
			return e
		}
		e := value
		for _, pass := range r.path {
			e = pass(placed(e), at, asValue)
		}
		return placed(e)
	}
	e := along(false)
	if isWindow(value) && (asValue || !isWindow(e)) {
		return along(true)
	}
	return e
}

// expr returns an expression of the logical plan, which may be nil, as one over the open stage. A mistake is kept in lost.
func (o *operand) expr(whole sql.Expr) sql.Expr { return o.exprAs(whole, false) }

// exprAs is expr. With asValue, an expression that consists of a window's bound is null where the row lacks its side of a join.
func (o *operand) exprAs(whole sql.Expr, asValue bool) sql.Expr {
	if o.lost != nil || whole == nil {
		return whole
	}
	e := sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		if r, value := o.valueOf(e); r != nil {
			return r.follow(value, e.Place(), asValue || e != whole)
		}
		if call, ok := e.(*sql.Call); ok && o.functions[call.Name] != nil {
			return o.processorCall(call)
		}
		return o.sharedBound(e)
	})
	o.lost = cmp.Or(o.lost, o.count(e))
	if o.lost != nil || !sql.HasPart(e, scalar.Aggregates) {
		return e
	}
	return sql.Rewrite(e, func(e sql.Expr) sql.Expr { return bind.FineAggregate(e, new(source).scope) })
}

func (o *operand) exprs(list []sql.Expr) []sql.Expr { return lists.Map(list, o.expr) }

func (o *operand) order(list []sql.Order) []sql.Order {
	return lists.Map(list, func(by sql.Order) sql.Order { by.Expr = o.expr(by.Expr); return by })
}

// valueOf returns the relation and the value of a column, or of a member of one. That of a topic's row is a field of its own, so it is
// found before the row follows any path. The relation is nil for other expressions.
func (o *operand) valueOf(e sql.Expr) (*relation, sql.Expr) {
	if c := logical.ColumnOf(e); c != nil {
		r := o.relationOf(c)
		return r, r.values[c]
	}
	member, ok := e.(*sql.Index)
	if !ok || !member.Dot {
		return nil, nil
	}
	r, row := o.valueOf(member.X)
	if r == nil {
		return nil, nil
	}
	if c := columnOf(row).member(member.At.(*sql.Literal).Text); c != nil {
		return r, c.at(e)
	}
	return r, &sql.Index{Pos: member.Pos, X: row, At: member.At, Dot: true}
}

// sharedBound returns the one bound that coalesce(a.window_start, b.window_start) is in a join, and nil for other expressions.
func (o *operand) sharedBound(e sql.Expr) sql.Expr {
	call, ok := e.(*sql.Call)
	if !ok || call.Name != "coalesce" || len(call.Args) == 0 || !logical.IsColumn(call.Args[0]) {
		return nil
	}
	first, value := o.valueOf(call.Args[0])
	if !first.joined || !isWindow(value) {
		return nil
	}
	// A row may lack all sides that the call names, unless it names each that has windows.
	named := lists.Map(logical.ColumnsIn(call), o.relationOf)
	isOther := func(r *relation) bool {
		return r.joined && !slices.Contains(named, r) && slices.ContainsFunc(slices.Collect(maps.Values(r.values)), isWindow)
	}
	if bound := first.follow(value, call.Args[0].Place(), false); isWindow(bound) && (!first.mayLack || !slices.ContainsFunc(o.relations, isOther)) {
		return bound
	}
	return nil
}
