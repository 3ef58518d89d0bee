package sqljob

import (
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/internal/sql"
	"github.com/watershed-db/watershed/internal/sql/scalar"
)

// addSelect adds what a SELECT says to a job and its source.
func addSelect(root *node, q *sql.Select, src *source) error {
	if err := refuseClauses(q); err != nil {
		return err
	}
	if q.From.As.Text != "" {
		src.names = append(src.names, q.From.As.Text)
	}
	if err := addWhere(q.Where, src); err != nil {
		return err
	}
	unifyNames(q, src)
	groups, err := groupsOf(q, src)
	if err != nil {
		return err
	}
	r, err := newRow(q, src, groups)
	if err != nil {
		return err
	}
	if q.Having != nil {
		x, err := condition(q.Having, "HAVING", r.scope)
		if err != nil {
			return err
		}
		root.add(text(q.Having, "having", x.Text))
	}
	r.addTo(root, q)
	return nil
}

func refuseClauses(q *sql.Select) error {
	const ranking = "topn(x, by, 10) for a ranking in each row; or the same in a query of the rows"
	aggregates := first(q.Having, isAggregate) != nil
	for _, item := range q.Items {
		aggregates = aggregates || first(item.Expr, isAggregate) != nil
	}
	switch {
	case q.Distinct:
		return sql.Errorf(q, sql.Unsupported, "GROUP BY with count(*)", "SELECT DISTINCT is not supported in a view")
	case !aggregates:
		return sql.Errorf(q, sql.Unsupported, "one such as count(*), or last(x) for each key's latest value; a pipe passes records on one by one",
			"a view without aggregates is not supported")
	case q.OrderBy != nil:
		return sql.Errorf(q.OrderBy[0].Expr, sql.Unsupported, ranking, "ORDER BY is not supported in a view")
	case q.Limit != nil:
		return sql.Errorf(q.Limit, sql.Unsupported, ranking, "LIMIT is not supported in a view")
	case q.Offset != nil:
		return sql.Errorf(q.Offset, sql.Unsupported, ranking, "OFFSET is not supported in a view")
	}
	return nil
}

// unrepeatable has the functions whose answers don't follow from the records.
var unrepeatable = strings.Fields(`now proctime current_timestamp current_date current_time localtime localtimestamp clock_timestamp
	statement_timestamp transaction_timestamp random rand uuid gen_random_uuid`)

// refuseUnrepeatable refuses a node that would make regions differ.
func refuseUnrepeatable(e sql.Expr) error {
	switch e := e.(type) {
	case *sql.Param:
		return sql.Errorf(e, sql.Unsupported, "a constant", "a job has no parameters")
	case *sql.Call:
		if slices.Contains(unrepeatable, e.Name) {
			return sql.Errorf(e, sql.Unsupported, `a column, or "$timestamp" for when Kafka got the record`,
				"%s() is not supported in a job: every region must compute the same rows", e.Name)
		}
	}
	return nil
}

func addWhere(where sql.Expr, src *source) error {
	if where == nil {
		return nil
	}
	if e := src.needsFunction(where); e != nil {
		return sql.Errorf(e, sql.Unsupported, "FILTER (WHERE ...) after an aggregate", "WHERE comes before the source's function, which gives this column")
	}
	x, err := condition(where, "WHERE", src.scope)
	src.node.add(text(where, "where", x.Text))
	return err
}

func condition(e sql.Expr, clause string, scope scalar.Scope) (scalar.Expr, error) {
	x, err := scalar.Translate(e, scalar.Type{Kind: scalar.Bool}, scope)
	if k := x.Type.Kind; err == nil && k != scalar.Bool && k != scalar.Unknown && k != scalar.Any {
		err = sql.Errorf(e, sql.WrongType, "a condition such as x > 0", "%s is neither true nor false", clause)
	}
	return x, err
}

// unifyNames gives all mentions of a column one spelling, so that sql.Equal finds what is grouped by.
func unifyNames(q *sql.Select, src *source) {
	unify := func(e sql.Expr) bool {
		if name, ok := e.(*sql.Column); ok {
			if c := src.find(name.Path...); c != nil {
				name.Path = []sql.Name{{Pos: name.Pos, Text: c.name, Written: c.name}}
			} else if len(name.Path) == 2 && slices.Contains(src.names, name.Path[0].Text) && isBound(name.Path[1].Text) {
				name.Path = name.Path[1:]
			}
		}
		return true
	}
	for _, item := range q.Items {
		sql.Walk(item.Expr, unify)
	}
	for _, e := range append(slices.Clip(q.GroupBy), q.Having) {
		sql.Walk(e, unify)
	}
}

const windowStart, windowEnd = "window_start", "window_end"

func isBound(name string) bool { return name == windowStart || name == windowEnd }

// plainName returns the name that an expression consists of, or "".
func plainName(e sql.Expr) string {
	if c, ok := e.(*sql.Column); ok && len(c.Path) == 1 {
		return c.Path[0].Text
	}
	return ""
}

// groupsOf returns what is grouped by besides the window.
func groupsOf(q *sql.Select, src *source) (groups []sql.Expr, _ error) {
	window, bounds := q.From.Window, map[string]bool{}
	for _, written := range q.GroupBy {
		e, err := selected(written, q.Items, src)
		switch {
		case err != nil:
			return nil, err
		case window != nil && isBound(plainName(e)):
			bounds[plainName(e)] = true
		case indexOf(groups, e) < 0:
			if _, err := src.expression(e); err != nil {
				return nil, err
			}
			groups = append(groups, e)
		}
	}
	if window == nil {
		return groups, nil
	}
	// One bound tells windows apart, except that cumulative ones share their start.
	if !bounds[windowEnd] && (!bounds[windowStart] || window.Kind == "cumulate") && !mutant.On("rows-by-window-unasked") {
		return nil, sql.Errorf(window, sql.WrongGrouping, "GROUP BY window_start, window_end; or no window after FROM, for totals over all time",
			"the rows are not grouped by this window")
	}
	return groups, checkPartition(window, groups, src)
}

// selected returns the item of a SELECT that GROUP BY names by its position or alias, or else the expression itself.
func selected(e sql.Expr, items []sql.Item, src *source) (sql.Expr, error) {
	if l, ok := e.(*sql.Literal); ok && l.Kind == sql.Number {
		n, err := strconv.Atoi(l.Text)
		if err != nil || n < 1 || n > len(items) {
			return nil, sql.Errorf(e, sql.WrongGrouping, "1 to "+strconv.Itoa(len(items)), "the SELECT has no position %s", l.Text)
		}
		return items[n-1].Expr, nil
	}
	if name := plainName(e); name != "" && src.find(e.(*sql.Column).Path...) == nil {
		if i := slices.IndexFunc(items, func(item sql.Item) bool { return item.As.Text == name }); i >= 0 {
			return items[i].Expr, nil
		}
	}
	return e, nil
}

// checkPartition checks that sessions are those of each key, as a job has them.
func checkPartition(w *sql.Window, groups []sql.Expr, src *source) error {
	found := map[int]bool{}
	for _, name := range w.PartitionBy {
		c := src.find(name)
		if c == nil {
			return src.unknown(name)
		}
		found[slices.IndexFunc(groups, func(e sql.Expr) bool { return plainName(e) == c.name })] = true
	}
	if w.PartitionBy != nil && (found[-1] || len(found) != len(groups)) && !mutant.On("sessions-of-another-key") {
		return sql.Errorf(w.PartitionBy[0], sql.Unsupported, "the same columns in both", "PARTITION BY differs from GROUP BY")
	}
	return nil
}

func indexOf(list []sql.Expr, e sql.Expr) int {
	return slices.IndexFunc(list, func(other sql.Expr) bool { return sql.Equal(other, e) })
}

func isAggregate(e sql.Expr) bool {
	call, ok := e.(*sql.Call)
	return ok && scalar.IsAggregate(call)
}

// first returns the first part of an expression that matches, or nil.
func first(e sql.Expr, matches func(sql.Expr) bool) (found sql.Expr) {
	sql.Walk(e, func(part sql.Expr) bool {
		if found == nil && matches(part) {
			found = part
		}
		return found == nil
	})
	return found
}
