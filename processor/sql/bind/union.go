package bind

import (
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// compound returns the plan of UNION, INTERSECT or EXCEPT.
func (b *binder) compound(c *sql.Compound, env environment) logical.Node {
	var branches []logical.Node
	for i, q := range queriesOf(c) {
		if i == job.MaxSources && !b.inQuery() {
			fail(sql.Errorf(q, sql.TooComplex, "", "%s of more than %d queries", c.Op, job.MaxSources))
		}
		branches = append(branches, b.nested(q, env, nil))
		checkWidth(q, c, branches[0], branches[i])
	}
	if c.All && c.Op != "UNION" && !b.inQuery() {
		return b.counted(c, branches)
	}
	return b.united(c, branches)
}

// counted returns the plan of INTERSECT ALL or EXCEPT ALL. Equal rows of all branches are one partition, in which those of the first
// branch come last. The nth of those stays if each other branch has n rows, or for EXCEPT if all others together have fewer.
func (b *binder) counted(c *sql.Compound, branches []logical.Node) logical.Node {
	var tagged []logical.Node
	for i, branch := range branches {
		items := b.copies(branch, branch.Columns())
		for n, item := range selectedBy(branch) {
			items[n].Expr = item.At(item.Expr)
		}
		tag := b.newItem(sql.NameAt(c, "branch"), sql.Whole(c, int64(i)))
		tagged = append(tagged, &logical.Project{Pos: branch.Place(), Input: branch, Items: append(items, tag)})
	}
	all := b.united(c, tagged)
	all.Op = "UNION"
	own, tag := all.Own[:len(all.Own)-1], all.Own[len(all.Own)-1].At(c)

	b.countTimed(c)
	over := &logical.Over{Pos: c.Pos, Input: all, Partition: refsTo(c, own), Order: []sql.Order{{Expr: tag, Descending: true, NullsFirst: true}}}
	count := func(op string, branch int) sql.Expr {
		rows := sql.CallAt(c, "count")
		rows.Filter = sql.Infix(tag, op, sql.Whole(c, int64(branch)))
		result := b.newColumn(sql.Name{Pos: c.Pos}, sqltype.Of(sqltype.Int))
		over.Functions = append(over.Functions, &logical.Function{Column: result, Frame: logical.Frame{Unbounded: true}, Aggregate: rows, Called: "count"})
		return result.At(c)
	}
	var kept sql.Expr = sql.Infix(tag, "=", sql.Whole(c, 0))
	if place := count("=", 0); c.Op == "EXCEPT" {
		kept = sql.And(kept, sql.Infix(place, ">", count(">", 0)))
	} else {
		for i := 1; i < len(branches); i++ {
			kept = sql.And(kept, sql.Infix(place, "<=", count("=", i)))
		}
	}
	return &logical.Project{Pos: c.Pos, Input: &logical.Filter{Pos: c.Pos, Input: over, Where: kept}, Items: b.copies(c, own)}
}

// checkWidth checks that a branch, which stands at some place, has as many columns as the first.
func checkWidth(at sql.Node, c *sql.Compound, first, branch logical.Node) {
	if want, has := len(first.Columns()), len(branch.Columns()); has != want {
		fail(sql.UnequalSides(at, c.Op, want, has))
	}
}

// united returns the node that combines some branches.
func (b *binder) united(c *sql.Compound, branches []logical.Node) *logical.Union {
	u := &logical.Union{Pos: c.Pos, Op: c.Op, All: c.All, Branches: branches}
	columns := lists.Map(branches, logical.Node.Columns)
	for i, first := range columns[0] {
		var each []sql.Expr
		for n, branch := range branches {
			var at sql.Node = branch
			if items := selectedBy(branch); items != nil {
				at = items[i].Expr
			}
			each = append(each, columns[n][i].At(at))
		}
		u.Own = append(u.Own, b.newColumn(first.Name, b.commonType(each, "column "+strconv.Itoa(i+1)+" of "+c.Op)))
		b.inheritWeakName(u.Own[i], first)
	}
	if converts(c.Pos) {
		u.Branches = lists.Map(u.Branches, func(branch logical.Node) logical.Node { return b.withInstants(c.Pos, branch, u.Own) })
	}
	return u
}

// queriesOf returns the queries that one node combines: a row of equal operators takes only one.
func queriesOf(c *sql.Compound) []*sql.Select {
	left := c.Left
	if inner := left.Compound; inner != nil && inner.Op == c.Op && inner.All == c.All && left.With == nil && left.OrderBy == nil && !left.Limited() {
		return append(queriesOf(inner), c.Right)
	}
	return []*sql.Select{left, c.Right}
}
