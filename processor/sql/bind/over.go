package bind

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// overs has the window functions of one SELECT, in a node for each PARTITION BY and ORDER BY.
type overs struct {
	*binder
	nodes []*logical.Over // their expressions are over the rows of FROM, until over has linked them
	// ranks says that the next call is the query's ranking.
	ranks   bool
	ranking *logical.Function // nil without
}

const overInSubquery = "it with AS in the SELECT of a subquery, and its name here"

// windowCall adds a call with OVER to its SELECT, and returns its result.
func (sc *scope) windowCall(call *sql.Call) sql.Expr {
	within, all := sc.withinOver(call), sc.overs
	ranks := all.ranks
	if ranks {
		checkRanking(call)
	}
	bound := within.operands(call)
	node := &logical.Over{Pos: call.Over.Pos, Partition: lists.Map(call.Over.PartitionBy, within.expr), Order: within.order(call.Over.OrderBy)}
	if node.Order == nil && call.Over.Frame == nil && scalar.IsAggregate(call) && !sql.IsCall(call, "first_value", "last_value") { // all rows are peers
		node.Order = []sql.Order{{Expr: sql.True(call.Over)}}
		bound.Over = &sql.Over{Pos: call.Over.Pos, Frame: &sql.Frame{Pos: call.Over.Pos, From: sql.Bound{Side: -1}, To: sql.Bound{Side: 1}}}
	}
	if same, ok := lists.Find(all.nodes, func(other *logical.Over) bool { return sameOrder(node, other) }); ok {
		node = same
	} else {
		all.nodes = append(all.nodes, node)
		sc.countTimed(call)
	}
	return windowFunctions{all, node, bound, ranks}.add()
}

// withinOver returns the scope for the parts of a call with OVER, if that may stand here.
func (sc *scope) withinOver(call *sql.Call) *scope {
	if sc.overs == nil {
		fail(sql.Errorf(call, sql.WrongWindow, overInSubquery, "window function %s is not allowed here", call.Name))
	}
	within := *sc
	within.overs = nil
	return &within
}

func sameOrder(a, b *logical.Over) bool {
	return slices.EqualFunc(a.Partition, b.Partition, sql.Equal) && slices.EqualFunc(a.Order, b.Order, func(a, b sql.Order) bool {
		return sql.Equal(a.Expr, b.Expr) && a.Descending == b.Descending && a.NullsFirst == b.NullsFirst
	})
}

// over returns the plan of a SELECT with window functions. rowsOf computes all that they and the items need of the rows below them.
func (v *overs) over(q *sql.Select, items []logical.Item, rowsOf func([]logical.Item) logical.Node) logical.Node {
	results := map[*logical.Column]bool{}
	for _, node := range v.nodes {
		for _, f := range node.Functions {
			results[f.Column] = true
		}
	}
	var below []logical.Item
	read := func(whole sql.Expr, name sql.Name) sql.Expr {
		return sql.Rewrite(whole, func(e sql.Expr) sql.Expr {
			dependsOnRow := sql.HasPart(e, func(e sql.Expr) bool { return logical.IsColumn(e) || scalar.Aggregates(e) })
			if !dependsOnRow || sql.HasPart(e, func(e sql.Expr) bool { return results[logical.ColumnOf(e)] }) {
				return nil
			}
			own := sql.Name{Pos: e.Place()}
			if e == whole && name.Text != "" {
				own = name
			}
			item, ok := lists.Find(below, func(item logical.Item) bool {
				return sql.Equal(item.Expr, e) && (own.Text == "" || own.Text == item.Name.Text)
			})
			if !ok {
				item = v.newItem(own, e)
				below = append(below, item)
			}
			return item.At(e)
		})
	}
	for i, item := range items {
		if c := logical.ColumnOf(item.Expr); results[c] && c.Name.Text == "" {
			c.Name = item.Name
		}
		items[i].Expr = read(item.Expr, item.Name)
	}
	operand := func(e sql.Expr) sql.Expr { return read(e, sql.Name{}) }
	sorted := func(o sql.Order) sql.Order { o.Expr = operand(o.Expr); return o }
	for _, node := range v.nodes {
		node.Partition, node.Order = lists.Map(node.Partition, operand), lists.Map(node.Order, sorted)
		for _, f := range node.Functions {
			a := f.Aggregate
			a.Filter, a.Args, a.OrderBy = operand(a.Filter), lists.Map(a.Args, operand), lists.Map(a.OrderBy, sorted)
		}
	}

	top := &logical.Project{Pos: q.Pos, Input: rowsOf(below), Items: items}
	for _, node := range v.nodes {
		node.Input, top.Input = top.Input, node
	}
	if v.ranking != nil {
		v.rankings[top] = &ranking{call: q.Items[rankingIn(q)].Expr.(*sql.Call), function: v.ranking, top: top, nodes: v.nodes, owner: v.owner.view}
	}
	return top
}
