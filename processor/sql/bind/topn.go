package bind

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
)

// ranking is ROW_NUMBER() or RANK() as an item of its own. It is a window function like others, until a reader keeps only its first places.
type ranking struct {
	call     *sql.Call
	function *logical.Function
	top      *logical.Project // that selects it
	owner    *sql.CreateView
	nodes    []*logical.Over // below that, the lowest first
}

// rankingIn returns the position of the first item of a SELECT that is a ranking, or -1. A call with a frame numbers all rows.
func rankingIn(q *sql.Select) int {
	return slices.IndexFunc(q.Items, func(item sql.Item) bool {
		return sql.IsCall(item.Expr, "rank", "row_number") && sql.HasOver(item.Expr) && item.Expr.(*sql.Call).Over.Frame == nil
	})
}

func checkRanking(call *sql.Call) {
	switch usage := "OVER (PARTITION BY k ORDER BY x DESC) after ROW_NUMBER() or RANK()"; {
	case call.Args != nil || call.Filter != nil || call.OrderBy != nil:
		fail(sql.Errorf(call, sql.Syntax, usage, "a ranking takes no arguments"))
	case call.Over.OrderBy == nil:
		fail(sql.Errorf(call.Over, sql.Syntax, usage, "the ranking has no ORDER BY"))
	}
}

// ranking returns that of the view that the operand consists of, or nil.
func (o *operand) ranking() *ranking {
	v, ok := o.node.(*logical.View)
	if !ok || (v.Declaration != nil && (v.Declaration.Columns != nil || v.Declaration.Key != nil)) {
		return nil
	}
	return o.rankings[v.Query]
}

// limitRanking has the operand's ranking keep only the places that a bound condition needs. It returns what is left of the condition.
func (o *operand) limitRanking(where sql.Expr) (rest sql.Expr) {
	r := o.ranking()
	if r == nil {
		return where
	}
	v := o.node.(*logical.View)
	place := v.Own[slices.IndexFunc(r.top.Items, func(item logical.Item) bool { return logical.ColumnOf(item.Expr) == r.function.Column })]
	var bound sql.Expr
	var last int64
	for _, e := range sql.Conjuncts(where) {
		l, ok := rewrite.LimitOf(e)
		ok = ok && logical.ColumnOf(l.Place) == place
		if ok && (bound == nil || l.Last() < last) {
			bound, last = e, l.Last()
		}
		if !ok || (l.Op == "=" && l.N > 1) {
			rest = sql.And(rest, e)
		}
	}
	if bound == nil || last > aggregate.MaxLength { // no aggregate keeps so many, so all rows are numbered
		return where
	}
	if last < 1 {
		fail(sql.Errorf(bound, sql.WrongValue, "at least 1", "the ranking keeps %d places", last))
	}
	v.Query = r.limitedTo(int(last))
	o.forgetProperties()
	return rest
}

// limitedTo returns a copy of the ranking's query in which a TopN takes the place of its function. Other readers keep the query as it is.
func (r *ranking) limitedTo(n int) logical.Node {
	kept := &logical.TopN{Pos: r.call.Pos, Input: r.nodes[0].Input, N: n, Ties: r.call.Name == "rank", Rank: r.function.Column, Over: r.call.Over, Owner: r.owner}
	for _, node := range r.nodes {
		if slices.Contains(node.Functions, r.function) {
			kept.Partition, kept.Order = node.Partition, node.Order
		}
		others := *node
		others.Input, others.Functions = kept.Input, lists.Filter(node.Functions, func(f *logical.Function) bool { return f != r.function })
		if others.Functions != nil {
			kept.Input = &others
		}
	}
	return &logical.Project{Pos: r.top.Pos, Input: kept, Items: r.top.Items}
}

// ordered returns the plan of a query with ORDER BY. With LIMIT that is a TopN. Without, it is only checked: rows have no order.
// l is as for nested: each row of the outer query then has a ranking of its own.
func (b *binder) ordered(q *sql.Select, env environment, l *link) logical.Node {
	if q.OrderBy == nil {
		refuse(cmp.Or(q.Limit, q.Offset), "ORDER BY before it", "LIMIT or OFFSET without ORDER BY is not supported: regions would keep different rows")
	}
	all := unordered(q)
	all.With = nil
	if all.Compound != nil {
		all = sql.AllOf(all)
	}
	// What is no position and no item's name is selected too, after the query's own items.
	own := all.Items
	for _, o := range q.OrderBy {
		if _, position := sql.WholeNumber(o.Expr); !position && !isSelected(o.Expr, own) {
			all.Items = append(slices.Clip(all.Items), sql.Item{Expr: o.Expr})
		}
	}
	if l != nil {
		l.ordered, l.firstBy = true, firstBy(q)
	}
	rows := b.selection(all, env, l)
	items := selectedBy(rows)
	keys := len(items) - l.countKeys()
	shown := keys - (len(all.Items) - len(own))
	order := b.orderOf(q, own, items[:shown], items[shown:keys])
	wanted := slices.Concat(items[:shown], items[keys:])
	if !q.Limited() {
		switch n := rows.(type) {
		case *logical.Project:
			n.Items = wanted
		case *logical.Aggregate:
			n.Items = wanted
		}
		if r := b.rankings[rows]; r != nil && rankingIn(&sql.Select{Items: own}) < 0 {
			delete(b.rankings, rows)
		}
		return rows
	}
	if l != nil && !l.seeks {
		l.requireEqualities()
	}
	partition := lists.Map(items[keys:], func(item logical.Item) sql.Expr { return item.At(item.Expr) })
	kept := b.limited(q, rows, partition, order)
	return &logical.Project{Pos: q.Pos, Input: kept, Items: lists.Map(wanted, func(item logical.Item) logical.Item { return b.newItem(item.Name, item.At(item.Expr)) })}
}

// orderOf returns a query's order in the columns of its rows. written has its own items, shown has those bound, and more the further ones.
func (b *binder) orderOf(q *sql.Select, written []sql.Item, shown, more []logical.Item) []sql.Order {
	columns := new(relation)
	for _, item := range shown {
		same, _ := lists.Find(shown, func(other logical.Item) bool { return sql.Equal(other.Expr, item.Expr) })
		columns.items = append(columns.items, sql.Item{Expr: same.At(item.Expr), As: item.Name})
	}
	return lists.Map(q.OrderBy, func(o sql.Order) sql.Order {
		switch n, position := sql.WholeNumber(o.Expr); {
		case position && (n < 1 || n > int64(len(shown))):
			fail(sql.NoPosition(o.Expr.(*sql.Literal), "ORDER BY", len(shown)))
		case position:
			o.Expr = columns.items[n-1].Expr
		case isSelected(o.Expr, written):
			o.Expr = b.find(o.Expr.(*sql.Column), namespace{columns}, nil).Expr
		case q.Distinct && !slices.ContainsFunc(shown, func(item logical.Item) bool { return sql.Equal(item.Expr, more[0].Expr) }):
			fail(notSelected(o.Expr))
		default:
			more[0].Name.Text = ""
			o.Expr, more = more[0].At(o.Expr), more[1:]
		}
		return o
	})
}

func notSelected(at sql.Node) error {
	return sql.Errorf(at, sql.WrongReference, "it among the items of the SELECT", "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
}

// limited returns the rows that LIMIT and OFFSET keep of each partition.
func (b *binder) limited(q *sql.Select, rows logical.Node, partition []sql.Expr, order []sql.Order) logical.Node {
	count, ok := sql.WholeNumber(q.Limit)
	if q.Limit != nil && (!ok || count < 1) {
		fail(sql.Errorf(q.Limit, sql.WrongValue, "a number from 1", "argument of LIMIT must be a positive constant"))
	}
	skipped, ok := sql.WholeNumber(cmp.Or(q.Offset, sql.Whole(q, 0)))
	if !ok || skipped < 0 || (skipped > 0 && q.WithTies) {
		fail(sql.Errorf(q.Offset, sql.WrongValue, "a number from 0, and none beside WITH TIES", "argument of OFFSET must be a constant that is not negative"))
	}
	at := cmp.Or(q.Limit, q.Offset).Place()
	place := b.newColumn(sql.Name{Pos: at}, sqltype.Of(sqltype.Int))
	var kept sql.Expr
	if skipped > 0 {
		kept = sql.Infix(place.At(at), ">", q.Offset)
	}
	if q.Limit != nil && skipped+count <= aggregate.MaxLength {
		rows = &logical.TopN{Pos: at, Input: rows, Partition: partition, Order: order, N: int(skipped + count), Ties: q.WithTies, Rank: place}
	} else { // no aggregate keeps so many, so all rows are numbered
		number := &logical.Function{Column: place, Frame: logical.Frame{Unbounded: true}, Aggregate: sql.CallAt(at, "count"), Called: "row_number"}
		if q.WithTies {
			number.Rank, number.Called = "rank", "rank"
		}
		rows = &logical.Over{Pos: at, Input: rows, Partition: partition, Order: order, Functions: []*logical.Function{number}}
		if q.Limit != nil {
			kept = sql.And(kept, sql.Infix(place.At(at), "<=", sql.Whole(at, skipped+count)))
		}
	}
	if kept == nil {
		return rows
	}
	return &logical.Filter{Pos: at, Input: rows, Where: kept}
}

// unordered returns a copy of a query without ORDER BY, LIMIT and OFFSET.
func unordered(q *sql.Select) *sql.Select {
	all := *q
	all.OrderBy, all.Limit, all.Offset = nil, nil, nil
	return &all
}

// isSelected reports whether an expression is the name of an item. In ORDER BY that comes before the name of a column.
func isSelected(e sql.Expr, items []sql.Item) bool {
	name, ok := e.(*sql.Column)
	return ok && len(name.Path) == 1 && slices.ContainsFunc(items, func(item sql.Item) bool { return nameOf(item) == name.Path[0].Text })
}

// itemOr returns the item of a query that a position or a name stands for, or else the expression itself.
func itemOr(e sql.Expr, q *sql.Select) sql.Expr {
	if n, ok := sql.WholeNumber(e); ok && n >= 1 && n <= int64(len(q.Items)) && !selectsStar(q) {
		return q.Items[n-1].Expr
	}
	if item, ok := lists.Find(q.Items, func(item sql.Item) bool { return isSelected(e, []sql.Item{item}) }); ok {
		return item.Expr
	}
	return e
}

func selectsStar(q *sql.Select) bool {
	return slices.ContainsFunc(q.Items, func(item sql.Item) bool { _, ok := item.Expr.(*sql.Star); return ok })
}
