package sqljob

import (
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// aggregate returns the groups of some rows. row.go writes their stage.
func (p *planner) aggregate(n *logical.Aggregate) (*operand, error) {
	o, err := p.plan(n.Input)
	if err != nil {
		return nil, err
	}
	all, err := o.withClockValues(slices.Concat(lists.Map(n.Items, func(item logical.Item) sql.Expr { return item.Expr }), n.Exprs()))
	if err == nil && o.rows.grouped {
		err = o.advance((*stage).reader)
	}
	if err != nil {
		return nil, err
	}
	s, keys := o.rows, o.exprs(all[len(n.Items):len(all)-1])
	items := make([]sql.Item, len(n.Items))
	for i, item := range n.Items {
		items[i] = sql.Item{Expr: o.expr(all[i]), As: item.Name}
	}
	having := o.expr(all[len(all)-1])
	if p.lost != nil {
		return nil, p.lost
	}
	if n.Distinct {
		keys = rewrite.DistinctKey(n, items, func(e sql.Expr) bool { return s.windows.nameOf(e) != "" || (s.cuts() && s.windows.decides(e)) })
	}
	s.items = items
	if s.combines() || s.in.table {
		if s, err = s.close(append(pointers(keys), &having)...); err != nil {
			return nil, err
		}
	}
	if err := s.group(n, keys); err != nil {
		return nil, err
	}
	s.having = having
	if s, err = s.readBounds(); err != nil {
		return nil, err
	}
	return p.operandOf(s, n.Columns()), nil
}

func pointers(list []sql.Expr) (to []*sql.Expr) {
	for i := range list {
		to = append(to, &list[i])
	}
	return to
}

// group makes a stage give a row for each key. If that has no bound of the windows that the stage reads, the row is for all time.
func (s *stage) group(at sql.Node, by []sql.Expr) error {
	s.Pos, s.grouped = at.Place(), true
	rest, apart := s.windows.apart(by)
	switch {
	case s.windows == nil:
	case s.windows.node == nil && (!apart || s.windows.call.Kind == "session"):
		s.windows = nil
	case !apart && slices.ContainsFunc(by, s.needsBounds) && s.windows.call.Kind != "cumulate":
		return bind.MisplacedBound(sql.FirstPart(sql.Conjunction(by), isWindow), "a bound")
	case !apart:
		return sql.Errorf(s.windows.call, sql.WrongGrouping, "GROUP BY window_start, window_end; or no window after FROM, for totals over all time",
			"the rows are not grouped by this window")
	case s.cuts():
		by = lists.Filter(rest, func(e sql.Expr) bool { return !s.windows.decides(e) })
		if s.windows.call.Kind != "session" {
			s.counts = s.afterFunction()
		}
	default:
		by = rest
	}
	for _, e := range by {
		if _, err := scalar.Translate(e, sqltype.Type{}, s.in.scope); err != nil {
			return err
		}
		if sql.IndexOf(s.groups, e) < 0 {
			s.groups = append(s.groups, e)
		}
	}
	return s.checkPartition()
}

// checkPartition checks that sessions are those of each key, as a job has them.
func (s *stage) checkPartition() error {
	if s.windows == nil || s.windows.node == nil || s.windows.partition == nil {
		return nil
	}
	found := map[int]bool{}
	for _, e := range s.windows.partition {
		found[sql.IndexOf(s.groups, e)] = true
	}
	if found[-1] || len(found) != len(s.groups) {
		return sql.Errorf(s.windows.partition[0], sql.Unsupported, "the same columns in both", "PARTITION BY differs from GROUP BY")
	}
	return nil
}
