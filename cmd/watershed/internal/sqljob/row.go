package sqljob

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/internal/sql"
	"github.com/watershed-db/watershed/internal/sql/scalar"
	"github.com/watershed-db/watershed/processor/job"
)

// row sorts the items of a SELECT into the members of a job's rows.
type row struct {
	src                       *source
	names                     []string // of the items
	keys, aggregates, derived []member
}

// member is a key member, an aggregate or a derived value.
type member struct {
	*node
	of    sql.Expr
	typ   scalar.Type
	shown bool // the SELECT names it
}

func newRow(q *sql.Select, src *source, groups []sql.Expr) (*row, error) {
	r := &row{src: src}
	items, err := r.name(q)
	if err != nil {
		return nil, err
	}
	var rest []sql.Item // they may use all keys and aggregates, wherever those stand
	for _, item := range items {
		switch i := indexOf(groups, item.Expr); {
		case i >= 0:
			groups = slices.Delete(groups, i, i+1)
			err = addMember(&r.keys, item, src.scope)
		case isAggregate(item.Expr):
			err = r.addAggregate(item.Expr.(*sql.Call), item.As)
		default:
			rest = append(rest, item)
		}
		if err != nil {
			return nil, err
		}
	}
	if len(groups) > 0 {
		return nil, sql.Errorf(groups[0], sql.WrongGrouping, "it among the items of the SELECT: it tells rows apart", "this is grouped by, and not selected")
	}
	for _, item := range rest {
		if err := addMember(&r.derived, item, r.scope); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// name returns the items besides the window's bounds, each with a name of its own.
func (r *row) name(q *sql.Select) (items []sql.Item, _ error) {
	const most = job.MaxKeyParts + job.MaxAggregates + job.MaxDerived
	for _, item := range q.Items {
		if _, ok := item.Expr.(*sql.Star); ok {
			return nil, sql.Errorf(item.Expr, sql.Unsupported, "the columns of GROUP BY, and aggregates", "SELECT * is not supported in a view")
		}
		if bound := plainName(item.Expr); isBound(bound) && q.From.Window != nil {
			if cmp.Or(item.As.Text, bound) != bound {
				return nil, sql.Errorf(item.As, sql.Unsupported, "no AS here; a query of the rows can rename it", "%s has this name in every row", bound)
			}
			continue
		}
		if item.As.Text == "" {
			item.As = sql.Name{Pos: item.Expr.Place(), Text: defaultName(item.Expr)}
		}
		switch name := item.As.Text; {
		case name == "":
			return nil, sql.Errorf(item.Expr, sql.Syntax, "AS and a name after it", "this column has no name")
		case isBound(name) && item.As.Written != "":
			return nil, sql.Errorf(item.As, sql.Syntax, "another name", "every row has a %s of its own", name)
		case slices.Contains(r.names, name):
			return nil, sql.Errorf(item.As, sql.Syntax, "AS and a name of its own", "two columns are named %q", name)
		case len(items) == most:
			return nil, sql.Errorf(item.As, sql.TooComplex, "", "more than %d columns", most)
		}
		r.names, items = append(r.names, item.As.Text), append(items, item)
	}
	return items, nil
}

// defaultName returns what PostgreSQL calls a column without AS, or "" where that is ?column?.
func defaultName(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Column:
		return e.Path[len(e.Path)-1].Text
	case *sql.Call:
		return e.Name
	case *sql.Cast:
		return defaultName(e.X)
	}
	return ""
}

func addMember(to *[]member, item sql.Item, scope scalar.Scope) error {
	x, err := scalar.Translate(item.Expr, scalar.Type{}, scope)
	n := text(item.Expr, item.As.Text, x.Text)
	n.nameAt = item.As.Pos
	*to = append(*to, member{n, item.Expr, x.Type, true})
	return err
}

// addAggregate adds an aggregate. One without a name gets one, and is not shown.
func (r *row) addAggregate(call *sql.Call, as sql.Name) error {
	if len(r.aggregates) == job.MaxAggregates {
		return sql.Errorf(call, sql.TooComplex, "", "more than %d aggregates", job.MaxAggregates)
	}
	a, err := scalar.TranslateAggregate(call, r.src.scope)
	if err != nil {
		return err
	}
	n := text(call, as.Text, a.String())
	if a.Where != "" && !mutant.On("filter-forgotten") {
		n = mapping(call, as.Text, text(call, "of", a.String()), text(cmp.Or[sql.Expr](call.Filter, call), "where", a.Where))
	}
	if as.Text == "" {
		n.name = r.freeName(a)
	} else {
		n.nameAt = as.Pos
	}
	r.aggregates = append(r.aggregates, member{n, call, a.Type, as.Text != ""})
	return nil
}

var shortName = regexp.MustCompile(`^[\w.]{1,30}$`)

// freeName returns a name such as sum_price that no other member has.
func (r *row) freeName(a scalar.Aggregate) string {
	stem := a.Name
	if len(a.Args) > 0 && shortName.MatchString(a.Args[0].Text) {
		stem += "_" + strings.ReplaceAll(a.Args[0].Text, ".", "_")
	}
	name := stem
	for n := 2; slices.Contains(r.names, name) || slices.ContainsFunc(r.aggregates, func(m member) bool { return m.name == name }); n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	return name
}

// scope is the scalar.Scope of a row. It adds the aggregates that are asked for.
func (r *row) scope(e sql.Expr, _ scalar.Type) (scalar.Expr, bool, error) {
	is := func(m member) bool { return sql.Equal(m.of, e) }
	members := r.keys
	if name, ok := e.(*sql.Column); ok && r.src.find(name.Path...) == nil {
		members, is = slices.Concat(r.keys, r.aggregates, r.derived), func(m member) bool { return m.shown && m.name == plainName(e) }
	} else if isAggregate(e) {
		if !slices.ContainsFunc(r.aggregates, is) {
			if err := r.addAggregate(e.(*sql.Call), sql.Name{}); err != nil {
				return scalar.Expr{}, false, err
			}
		}
		members = r.aggregates
	}
	_, constant := e.(*sql.Literal) // its type comes from its context, even if it is grouped by
	if i := slices.IndexFunc(members, is); i >= 0 && !constant {
		return scalar.Expr{Text: scalar.Field(members[i].name), Type: members[i].typ}, true, nil
	}
	_, isColumn, err := r.src.scope(e, scalar.Type{})
	if name := plainName(e); isColumn {
		err = sql.Errorf(e, sql.WrongGrouping, fmt.Sprintf("it in GROUP BY, or in an aggregate such as last(%s)", name), "%s has many values in one row", name)
	}
	return scalar.Expr{}, false, err
}

// addTo adds the members to a job and its source.
func (r *row) addTo(root *node, q *sql.Select) {
	nodes := func(members []member) []*node { return lists.Map(members, func(m member) *node { return m.node }) }
	key := mapping(q, "key", nodes(r.keys)...)
	if !slices.ContainsFunc(r.keys, r.needsExpression) {
		key = list(q, "key", lists.Map(r.keys, func(m member) *node { return text(m, "", m.name) })...)
	}
	r.src.node.add(key, tall(mapping(q, "aggregates", nodes(r.aggregates)...)))
	if r.derived != nil {
		root.add(tall(mapping(q, "derive", nodes(r.derived)...)))
	}
	all := lists.Map(slices.Concat(r.aggregates, r.derived), func(m member) string { return m.name })
	shown := lists.Filter(r.names, func(name string) bool { return slices.Contains(all, name) })
	if !slices.Equal(all, shown) {
		root.add(list(q, "show", lists.Map(shown, func(name string) *node { return text(q, "", name) })...))
	}
}

// needsExpression reports whether a key member is anything but a field under its own name. A field of CSV may lose its type in a list.
func (r *row) needsExpression(m member) bool {
	return m.value != r.src.reference(m.name) || r.src.format == "csv"
}
