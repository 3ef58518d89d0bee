package bind

import (
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// compound returns the plan of UNION, INTERSECT or EXCEPT.
func (b *binder) compound(c *sql.Compound, env environment) logical.Node {
	if c.All && c.Op != "UNION" && !b.inQuery() {
		refuse(c, c.Op+" without ALL; or count(*) on both sides, and a join of those", "%s ALL is not supported", c.Op)
	}
	var branches []logical.Node
	for i, q := range queriesOf(c) {
		if i == job.MaxSources && !b.inQuery() {
			fail(sql.Errorf(q, sql.TooComplex, "", "%s of more than %d queries", c.Op, job.MaxSources))
		}
		branches = append(branches, b.nested(q, env, nil))
		checkWidth(q, c, branches[0], branches[i])
	}
	return b.united(c, branches)
}

// checkWidth checks that a branch, which stands at some place, has as many columns as the first.
func checkWidth(at sql.Node, c *sql.Compound, first, branch logical.Node) {
	if want, has := len(first.Columns()), len(branch.Columns()); has != want {
		fail(sql.UnequalSides(at, c.Op, want, has))
	}
}

// united returns the node that combines some branches.
func (b *binder) united(c *sql.Compound, branches []logical.Node) logical.Node {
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
