package bind

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/pattern"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// matching binds one MATCH_RECOGNIZE.
type matching struct {
	*scope
	node  *logical.Match
	input *logical.Project // has what the node reads of its relation
	// current is the variable whose condition is being bound, or else pattern.AnyVariable. Its last row is that of the node.
	current int
}

// matches returns the plan of a relation with MATCH_RECOGNIZE.
func (b *binder) matches(from *sql.From, m *sql.Match, env environment) logical.Node {
	if subquery := sql.FirstPart(sql.Conjunction(m.Exprs()), isSubquery); subquery != nil {
		refuse(subquery, "it in a query before or after MATCH_RECOGNIZE", "a subquery is not supported in MATCH_RECOGNIZE")
	}
	var o *operand
	if b.inQuery() {
		o = b.joinsAsWritten(from, nil, env)
	} else {
		b.countTimed(m)
		o = b.gather(from, nil, env)
	}
	input := &logical.Project{Pos: m.Pos, Input: o.node}
	x := &matching{scope: o.scope(), input: input, node: &logical.Match{Pos: m.Pos, Input: input, Owner: b.owner.view}, current: pattern.AnyVariable}
	x.rules(m)

	top := &logical.Project{Pos: m.Pos, Input: x.node}
	for _, e := range m.PartitionBy {
		if !isName(e) {
			refuse(e, "columns, which a subquery can compute", "an expression in the PARTITION BY of MATCH_RECOGNIZE is not supported")
		}
		name, _ := x.names.itemName(e)
		key := x.ofRow(e)
		x.node.Partition, top.Items = append(x.node.Partition, key), append(top.Items, b.newItem(sql.NameAt(e, name), key))
	}
	x.node.Order = lists.Map(m.OrderBy, func(o sql.Order) sql.Order { o.Expr = x.ofRow(o.Expr); return o })
	if by := x.node.Order[0].Expr; m.Within != nil && !b.typeOf(by).IsTime() {
		fail(sql.Errorf(by, sql.WrongType, "a TIMESTAMP first in ORDER BY", "WITHIN can't measure type %s", b.typeOf(by)))
	}
	for _, item := range m.Measures {
		top.Items = append(top.Items, b.newItem(item.As, x.ofMatch(item.Expr)))
	}
	if top.Items == nil {
		fail(sql.Errorf(m, sql.Syntax, "PARTITION BY or MEASURES", "MATCH_RECOGNIZE has no columns"))
	}
	for _, item := range m.Define {
		x.define(item)
	}
	return top
}

// rules gives the node its pattern, its skip and its time.
func (x *matching) rules(m *sql.Match) {
	program, err := pattern.Compile(m.Pattern)
	if err != nil {
		refuse(m.PatternAt, "", "%v", err)
	}
	r := &x.node.Rules
	r.Program, r.Shortest = program, m.Shortest
	r.Conditions, x.node.Define = make([]pattern.Condition, len(r.Variables)), make([]sql.Expr, len(r.Variables))
	if m.Skip != nil {
		r.Skip.To = m.Skip.To
	}
	if m.Skip != nil && m.Skip.Variable.Text != "" {
		r.Skip.Variable = x.variable(m.Skip.Variable)
	}
	if m.Within == nil {
		return
	}
	check(logical.CheckLength(m.Within))
	if m.Within.Months != 0 || m.Within.Millis <= 0 {
		refuse(m.Within, "days or shorter units, such as INTERVAL '30' DAY", "a WITHIN of months, or one that is not positive, is not supported")
	}
	r.Within = 1000 * m.Within.Millis
	if m.Inclusive {
		r.Within++
	}
}

func (x *matching) variable(name sql.Name) int {
	i := sql.VariableOf(x.node.Rules.Variables, name)
	if i < 0 {
		fail(sql.Errorf(name, sql.UnknownColumn, "one of "+strings.Join(x.node.Rules.Variables, ", "), "%s is no variable of the pattern", name.Written))
	}
	return i
}

// define binds the condition of a variable.
func (x *matching) define(item sql.Item) {
	x.current = x.variable(item.As)
	if x.node.Define[x.current] != nil {
		fail(sql.Errorf(item.As, sql.Syntax, "one condition, with AND", "%s is defined twice", item.As.Written))
	}
	test := x.ofMatch(item.Expr)
	x.node.Define[x.current] = test
	named, condition := logical.ColumnsIn(test), &x.node.Rules.Conditions[x.current]
	for i, v := range x.node.Values {
		if slices.Contains(named, v.Column) {
			condition.Reads = append(condition.Reads, i)
		}
	}
}

// ofRow binds an expression over one row.
func (x *matching) ofRow(e sql.Expr) sql.Expr { return x.handedOn(x.record(e)) }

// handedOn returns a bound expression with the columns of the node's input in place of those of its relation, and of their members.
func (x *matching) handedOn(whole sql.Expr) sql.Expr {
	if clock := sql.FirstPart(whole, logical.IsClock); clock != nil && !x.inQuery() {
		refuse(clock, "it in a query of the matches", "the current time is not supported in MATCH_RECOGNIZE")
	}
	return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		of := e
		for member, ok := of.(*sql.Index); ok && member.Dot; member, ok = of.(*sql.Index) {
			of = member.X
		}
		c := logical.ColumnOf(of)
		if c == nil || slices.Contains(x.node.Columns(), c) {
			return nil
		}
		item, ok := lists.Find(x.input.Items, func(item logical.Item) bool { return sql.Equal(item.Expr, e) })
		if !ok {
			item = x.newItem(sql.NameAt(e, c.Name.Text), e)
			x.input.Items = append(x.input.Items, item)
		}
		return item.At(e)
	})
}

// ofMatch binds an expression over the rows of a match.
func (x *matching) ofMatch(whole sql.Expr) sql.Expr {
	return x.ofRow(sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
		switch e := e.(type) {
		case *sql.Column:
			if variable, _ := x.qualifier(e); variable != pattern.AnyVariable {
				return x.pick(sql.CallAt(e, "last", e))
			}
		case *sql.Call:
			return x.matchCall(e)
		}
		return nil
	}))
}

// matchCall binds a call that reads the rows of a match. It returns nil for others.
func (x *matching) matchCall(c *sql.Call) sql.Expr {
	switch {
	case c.Over != nil:
		refuse(c, "it in a query before or after MATCH_RECOGNIZE", "a window function is not supported in MATCH_RECOGNIZE")
	case x.functions[c.Name] != nil:
	case sql.IsCall(c, "first", "last", "prev"):
		return x.pick(c)
	case c.Name == "match_rowtime":
		return x.node.Order[0].Expr
	case sql.IsCall(c, "next", "classifier", "match_number"):
		refuse(c, "FIRST, LAST, PREV or an aggregate", "%s is not supported in MATCH_RECOGNIZE", strings.ToUpper(c.Name))
	case scalar.Aggregates(c):
		return x.aggregate(c)
	}
	return nil
}

// qualifier returns the variable that a name begins with, and the name without it.
func (x *matching) qualifier(name *sql.Column) (variable int, rest *sql.Column) {
	if i := sql.VariableOf(x.node.Rules.Variables, name.Path[0]); i >= 0 && len(name.Path) > 1 {
		return i, &sql.Column{Pos: name.Pos, Path: name.Path[1:]}
	}
	return pattern.AnyVariable, name
}

// unqualified returns a call without the variables before its columns, and the one that they all have.
func (x *matching) unqualified(c *sql.Call) (_ *sql.Call, variable int) {
	variable, found := pattern.AnyVariable, false
	note := func(at sql.Node, own int) {
		if found && own != variable {
			fail(sql.Errorf(at, sql.Syntax, "the same variable before each of its columns", "%s reads the rows of several variables", strings.ToUpper(c.Name)))
		}
		variable, found = own, true
	}
	plain := sql.Rewrite(c, func(e sql.Expr) sql.Expr {
		switch e := e.(type) {
		case *sql.Column:
			own, rest := x.qualifier(e)
			note(e, own)
			return rest
		case *sql.Star:
			if e.Of.Text != "" {
				note(e, x.variable(e.Of))
			}
			return &sql.Star{Pos: e.Pos}
		case *sql.Call:
			if e != c && sql.IsCall(e, "first", "last", "prev", "next") {
				refuse(e, "a column of a variable, or an expression of those", "%s within %s is not supported", strings.ToUpper(e.Name), strings.ToUpper(c.Name))
			}
		}
		return nil
	})
	return plain.(*sql.Call), variable
}

// pick binds FIRST, LAST or PREV.
func (x *matching) pick(c *sql.Call) sql.Expr {
	if len(c.Args) < 1 || len(c.Args) > 2 || c.Distinct || c.Filter != nil || c.OrderBy != nil {
		fail(sql.Errorf(c, sql.UnknownFunction, c.Name+"(A.x) or "+c.Name+"(A.x, n)", "function %s does not exist for these arguments", c.Name))
	}
	of, variable := x.unqualified(sql.CallAt(c, c.Name, c.Args[0]))
	v := pattern.Value{Variable: variable, Op: crdt.OpLast}
	switch c.Name {
	case "prev":
		v.Back, of.Name = rowsAway(c, 1), "last"
	case "first":
		v.Op, v.Offset = crdt.OpFirst, rowsAway(c, 0)
	default:
		v.Offset = rowsAway(c, 0)
	}
	of.Args[0] = x.ofRow(of.Args[0])
	if v.Op == crdt.OpLast && v.Offset == 0 && (variable == x.current || variable == pattern.AnyVariable) { // it counts from the node's row
		v.Variable = pattern.AnyVariable
		if v.Back == 0 {
			return of.Args[0]
		}
	}
	return x.value(v, of)
}

// rowsAway returns the second argument of FIRST, LAST or PREV.
func rowsAway(c *sql.Call, absent int) int {
	if len(c.Args) < 2 {
		return absent
	}
	n, ok := sql.WholeNumber(c.Args[1])
	if !ok || n < 0 || n > pattern.MaxOffset {
		fail(sql.Errorf(c.Args[1], sql.WrongValue, "an integer from 0 to 1000", "the offset of %s is not a valid number of rows", strings.ToUpper(c.Name)))
	}
	return int(n)
}

// aggregate binds an aggregate, which other ones may compose.
func (x *matching) aggregate(c *sql.Call) sql.Expr {
	plain, variable := x.unqualified(c)
	var lower func(sql.Expr) sql.Expr
	lower = func(e sql.Expr) sql.Expr {
		call, ok := e.(*sql.Call)
		if !ok {
			return nil
		}
		if composed := scalar.ComposedInJob(call); composed != nil && x.inQuery() { // a match has the aggregates of jobs
			return sql.Rewrite(composed, lower)
		}
		if fine := FineAggregate(e, x.ofRows); fine != nil {
			return sql.Rewrite(fine, lower)
		}
		if !scalar.Aggregates(e) {
			return nil
		}
		if sql.IsCall(call, "first_value", "last_value", "any_value") { // unlike FIRST and LAST, they would skip null
			refuse(call, "FIRST or LAST", "%s is not supported in MATCH_RECOGNIZE", strings.ToUpper(call.Name))
		}
		return x.value(pattern.Value{Variable: variable, Op: crdt.OpCount}, call)
	}
	return sql.Rewrite(x.handedOn(x.expr(plain)), lower)
}

// value adds a value to the node unless that has its equal, and returns its column.
func (x *matching) value(v pattern.Value, of *sql.Call) sql.Expr {
	n := x.node
	for i, other := range n.Rules.Values {
		if other.Variable == v.Variable && other.Offset == v.Offset && other.Back == v.Back && sql.Equal(n.Values[i].Aggregate, of) {
			return n.Values[i].At(of)
		}
	}
	if len(n.Values) == job.MaxAggregates {
		fail(sql.Errorf(of, sql.TooComplex, "", "MATCH_RECOGNIZE reads more than %d values of its variables", job.MaxAggregates))
	}
	c := x.newColumn(sql.Name{Pos: of.Pos}, x.typeOf(of))
	n.Rules.Values, n.Values = append(n.Rules.Values, v), append(n.Values, logical.MatchValue{Column: c, Aggregate: of})
	return c.At(of)
}
