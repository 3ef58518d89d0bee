package bind

import (
	"strconv"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// compound returns the plan of UNION, INTERSECT or EXCEPT.
func (b *binder) compound(c *sql.Compound, env environment) logical.Node {
	if c.All && c.Op != "UNION" {
		refuse(c, c.Op+" without ALL; or count(*) on both sides, and a join of those", "%s ALL is not supported", c.Op)
	}
	u := &logical.Union{Pos: c.Pos, Op: c.Op, All: c.All}
	var columns [][]*logical.Column // of each branch
	for i, q := range queriesOf(c) {
		if i == job.MaxSources {
			fail(sql.Errorf(q, sql.TooComplex, "", "%s of more than %d queries", c.Op, job.MaxSources))
		}
		u.Branches = append(u.Branches, b.nested(q, env, nil))
		columns = append(columns, u.Branches[i].Columns())
		if len(columns[i]) != len(columns[0]) {
			fail(sql.UnequalSides(q, c.Op, len(columns[0]), len(columns[i])))
		}
	}
	for i, first := range columns[0] {
		var each []sql.Expr
		for n, branch := range u.Branches {
			var at sql.Node = branch
			if items := selectedBy(branch); items != nil {
				at = items[i].Expr
			}
			each = append(each, columns[n][i].At(at))
		}
		t, err := scalar.Common(each, ofColumns, "column "+strconv.Itoa(i+1)+" of "+c.Op)
		check(err)
		u.Own = append(u.Own, b.newColumn(first.Name, t))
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
