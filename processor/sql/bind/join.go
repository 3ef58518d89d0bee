package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// operand is one relation after FROM, or a join of several.
type operand struct {
	*binder
	env   environment
	from  *sql.From
	names namespace
	parts []*operand   // of a join that is still to be made
	node  logical.Node // nil until then
	// query has a FROM and a WHERE that give at least the operand's rows. It is set where subqueries are joined to those.
	query *sql.Select
}

func (o *operand) scope() *scope {
	return &scope{binder: o.binder, environment: o.env, names: o.names}
}

// gather binds the relations after FROM, and leaves their joins open. Relations with commas between them are parts of one operand.
// where is the condition of the query, if that may be tested of these rows.
func (b *binder) gather(f *sql.From, where sql.Expr, env environment) *operand {
	o := &operand{binder: b, env: env, from: f}
	if f.Join == nil {
		r := b.relation(f, env)
		o.names, o.node = namespace{r}, r.node
		return o
	}
	b.countJoin(f.Join)
	if f.Join.Right.Lateral {
		return b.lateral(f.Join, where, env)
	}
	for i, side := range []*sql.From{f.Join.Left, f.Join.Right} {
		early := where
		if sql.MayLack(f.Join.Type, i) {
			early = nil
		}
		part := b.gather(side, early, env)
		o.names = append(o.names, part.names...)
		if isProduct(f) && isProduct(side) {
			o.parts = append(o.parts, part.parts...)
		} else {
			o.parts = append(o.parts, part)
		}
	}
	o.names.preferAliases()
	return o
}

func isProduct(f *sql.From) bool {
	return f.Join != nil && f.Join.On == nil && f.Join.Using == nil && !f.Join.Right.Lateral
}

// conditions are those of one WHERE or ON that no node tests yet, as they are written.
type conditions struct {
	list   []sql.Expr
	having map[sql.Expr]namespace // for each of their names, the relations that have it
}

// conditionsOf returns the conditions of a clause. It reports an unknown name now, or that would show as a join without an equality.
func (o *operand) conditionsOf(clause sql.Expr) *conditions {
	c := &conditions{list: sql.Conjuncts(clause), having: map[sql.Expr]namespace{}}
	sql.Walk(clause, func(e sql.Expr) bool {
		if isName(e) {
			if o.names.having(e) == nil {
				o.scope().expr(e)
			}
			c.having[e] = o.names.having(e)
		}
		return true
	})
	return c
}

// within reports whether an operand has all relations that an expression may name.
func (c *conditions) within(e sql.Expr, o *operand) bool {
	lacks := func(r *relation) bool { return !slices.Contains(o.names, r) }
	return !sql.HasPart(e, func(e sql.Expr) bool { return slices.ContainsFunc(c.having[e], lacks) })
}

// take takes the conditions that the operand can test and that match, and returns them as one.
func (o *operand) take(matches func(sql.Expr) bool, open ...*conditions) (all sql.Expr) {
	for _, c := range open {
		var own []sql.Expr
		c.list, own = lists.Partition(c.list, func(e sql.Expr) bool { return matches(e) && c.within(e, o) })
		all = sql.And(all, sql.Conjunction(own))
	}
	return all
}

func always(sql.Expr) bool       { return true }
func readsClock(e sql.Expr) bool { return logical.ReadsClock(e) }

// where makes the operand's rows for which a condition without subqueries is true.
func (o *operand) where(condition sql.Expr) {
	switch {
	case o.parts != nil:
		o.build([]*conditions{o.conditionsOf(condition)})
		o.parts = nil
	case o.from.AsOf != nil:
		refuse(o.from.AsOf, LookupExample, "FOR SYSTEM_TIME outside a join is not supported")
	default:
		o.filter(condition)
	}
}

// LookupExample shows FOR SYSTEM_TIME.
const LookupExample = "FROM orders o JOIN rates FOR SYSTEM_TIME AS OF o.ts AS r ON o.currency = r.currency"

// filter keeps the operand's rows for which a condition is true. That is as it is written, or nil.
func (o *operand) filter(condition sql.Expr) {
	if condition = o.limitRanking(o.scope().record(condition)); condition != nil {
		o.node = &logical.Filter{Pos: condition.Place(), Input: o.node, Where: condition}
	}
}

// build makes the joins of an operand. It tests each of some conditions as soon as it has all relations that this names.
func (o *operand) build(open []*conditions) {
	if o.parts == nil {
		timed := o.take(readsClock, open...)
		if (o.known.Of(o.node).Records == nil && o.from.AsOf == nil) || timed != nil { // a join gives its sources their conditions itself
			o.filter(sql.And(o.take(always, open...), timed))
		}
		return
	}
	j := o.from.Join
	on := o.conditionsOf(j.On)
	var timed sql.Expr // is tested after the join
	if needsEventTime(o.from) {
		timed = sql.And(o.timedAfter(on), o.take(readsClock, open...))
	}
	for i, part := range o.parts {
		var early []*conditions
		if !sql.MayLack(j.Type, i) {
			early = slices.Clone(open)
		}
		if !sql.MayLack(j.Type, 1-i) { // else its rows stay, whatever ON says
			early = append(early, on)
		}
		part.build(early)
	}
	timed = sql.And(timed, o.timedAfter(on))
	o.joinParts(on, append(open, o.conditionsOf(timed)))
}

// needsEventTime reports whether a join has a lookup or windows. Rows that now() has filtered have no event time.
func needsEventTime(f *sql.From) bool {
	return slices.ContainsFunc(f.Relations(), func(f *sql.From) bool { return f.AsOf != nil || f.Window != nil })
}

// timedAfter takes the conditions with now() out of a join's ON, to be tested on its rows. Only an inner join allows that.
func (o *operand) timedAfter(on *conditions) sql.Expr {
	timed := o.take(readsClock, on)
	if timed != nil && o.from.Join.Type != logical.Inner {
		refuse(sql.FirstPart(timed, logical.IsClock), "it in WHERE, or in a subquery that is a side of the join",
			"now() in the ON of an outer join can only filter the side whose unmatched rows are dropped, without windows or FOR SYSTEM_TIME")
	}
	return timed
}

// joinParts joins the parts of an operand in their order. A part waits until an equality ties it to those before.
func (o *operand) joinParts(on *conditions, open []*conditions) {
	joined := o.parts[0]
	rest := slices.Clone(o.parts[1:])
	for len(rest) > 0 {
		i := max(0, slices.IndexFunc(rest, func(next *operand) bool { return areTied(open, joined, next) }))
		j := *o.from.Join
		j.On = sql.Conjunction(on.list)
		if len(o.parts) > 2 {
			j.Pos = rest[i].from.Name.Pos
		}
		joined = joined.join(&j, rest[i])
		n := joined.node.(*logical.Join)
		if n.Type == logical.Inner {
			n.On = sql.And(n.On, joined.scope().record(joined.take(func(e sql.Expr) bool { return !readsClock(e) }, open...)))
		}
		joined.node = o.chainLookups(n)
		joined.filter(joined.take(always, open...))
		rest = slices.Delete(rest, i, i+1)
	}
	o.node, o.names = joined.node, joined.names
	if isProduct(o.from) { // * has the order of the text
		o.names = slices.Concat(lists.Map(o.parts, func(part *operand) namespace { return part.names })...)
	}
}

// areTied reports whether any condition is an equality between two operands.
func areTied(open []*conditions, a, b *operand) bool {
	return slices.ContainsFunc(open, func(c *conditions) bool {
		of := func(e sql.Expr, o *operand) bool { return sql.HasPart(e, isName) && c.within(e, o) }
		return slices.ContainsFunc(c.list, func(e sql.Expr) bool {
			x, y, ok := sql.Equality(e)
			return ok && !readsClock(e) && ((of(x, a) && of(y, b)) || (of(y, a) && of(x, b)))
		})
	})
}

// join returns the join of two operands.
func (o *operand) join(written *sql.Join, right *operand) *operand {
	out := &operand{binder: o.binder, env: o.env, from: &sql.From{Name: sql.Name{Pos: written.Pos}}, names: slices.Concat(o.names, right.names), query: o.query}
	sides, both := [2]*operand{o, right}, out.scope()
	ttl := o.option("join.ttl")
	check(refuseAggregate(sql.FirstPart(written.On, scalar.Aggregates)))
	j := &logical.Join{Pos: written.Pos, Type: written.Type, On: both.condition(written.On), Expires: ttl != nil && ttl.Text != "forever", Nearest: written.AsOf}
	for i, side := range sides {
		j.Sides[i], j.AsOf[i] = side.node, both.record(side.from.AsOf)
	}
	if written.Using != nil {
		shared, merged := using(j, written.Using, sides)
		for _, r := range out.names {
			r.merged = append(r.merged, merged...)
		}
		out.names = slices.Insert(out.names, 0, shared)
	}
	for i, side := range sides {
		if !sql.MayLack(j.Type, i) {
			continue
		}
		for _, r := range side.names {
			r.mayLack = true
		}
		for _, c := range side.node.Columns() {
			c.Constant = nil
		}
	}
	out.node = j
	return out
}

// using adds the comparisons of USING to a join. It returns the columns that stand for both sides, and the names of those that they replace.
func using(j *logical.Join, names []sql.Name, sides [2]*operand) (shared *relation, merged []string) {
	shared = new(relation)
	for n, name := range names {
		left, right := sides[0].usedBy(name), sides[1].usedBy(name)
		at, both := name.Pos, [2]sql.Expr{left.Expr, right.Expr}
		at.Zone = j.Zone
		isBound := name.Text == logical.WindowStart || name.Text == logical.WindowEnd // a cast would hide that from the join
		if i := sides[0].localSide(both); i >= 0 && (converts(at) || !isBound) {
			both[i] = asInstant(at, both[i])
		}
		op := "="
		if j.Nearest && n == len(names)-1 {
			op = ">="
		}
		j.On = sql.And(j.On, &sql.Binary{Pos: name.Pos, Op: op, X: both[0], Y: both[1]})
		shared.items = append(shared.items, sql.Item{Expr: sides[0].either(j.Type, name, both), As: left.As})
		merged = append(merged, left.As.Text, right.As.Text)
	}
	return shared, merged
}

// usedBy returns the operand's column for a name of USING.
func (o *operand) usedBy(name sql.Name) sql.Item {
	switch column := sql.Reference(name); {
	case !o.inQuery():
		return sql.Item{Expr: o.scope().expr(column), As: name}
	case o.names.lookUpInQuery(column) != nil:
		return o.find(column, o.names, nil)
	}
	fail(sql.Errorf(name, sql.UnknownColumn, "a column that both sides have", "column %q specified in USING clause does not exist", strict.Shorten(name.Text)))
	return sql.Item{}
}

// either returns the value of a column of USING. In a query it has the type that both sides have in common.
func (b *binder) either(joinType string, at sql.Node, both [2]sql.Expr) sql.Expr {
	if joinType == logical.Right {
		slices.Reverse(both[:])
	}
	differ := func(x, y sqltype.Type) bool { return x.Base() != y.Base() || x.IsLocal() != y.IsLocal() }
	if joinType == logical.Full || (b.inQuery() && differ(b.typeOf(both[0]), b.typeOf(both[1]))) {
		return sql.CallAt(at, "coalesce", both[:]...)
	}
	return both[0]
}
