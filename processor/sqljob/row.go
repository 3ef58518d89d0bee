package sqljob

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// row sorts the items of a SELECT with aggregates into the members of a stage's rows.
type row struct {
	*stage
	names                     []string // of the items
	keys, aggregates, derived []member
	extremes                  []*sql.Call // that bound its quantiles
	arrays                    []sql.Expr  // that it groups by
	ops                       []crdt.Op   // of the aggregates that the SELECT calls
}

// member is a key member, an aggregate or a derived value.
type member struct {
	*node
	of    sql.Expr
	typ   sqltype.Type
	shown bool // the SELECT names it
}

// writeGroups writes a stage that has aggregates.
func (s *stage) writeGroups(items []sql.Item) error {
	r := &row{stage: s, names: lists.Map(items, func(item sql.Item) string { return item.As.Text })}
	groups := slices.Clone(s.groups)
	if s.ranking != nil {
		if err := s.ranking.addTo(r); err != nil {
			return err
		}
	}
	if s.union != nil {
		s.union.addCounts(r)
	}
	groups, err := r.takeArrays(groups)
	if err != nil {
		return err
	}
	var rest []sql.Item // they may use all keys and aggregates, wherever those stand
	for _, item := range items {
		var err error
		switch i := sql.IndexOf(groups, item.Expr); {
		case i >= 0 && isBound(item.As.Text): // only a value hides the row's own
			groups = slices.Delete(groups, i, i+1)
			rest = append(rest, item)
			item.As.Text = r.freeName(plainName(item.As.Text))
			err = addKeyMember(&r.keys, item, s.in.scope)
		case i >= 0:
			groups = slices.Delete(groups, i, i+1)
			err = addKeyMember(&r.keys, item, s.in.scope)
		case scalar.Aggregates(item.Expr):
			err = r.addAggregate(item.Expr.(*sql.Call), item.As)
		default:
			rest = append(rest, item)
		}
		if err != nil {
			return err
		}
	}
	if err := r.addKeys(groups); err != nil {
		return err
	}
	for _, item := range rest {
		if err := addMember(&r.derived, item, r.scope); err != nil {
			return err
		}
	}
	if s.counts != nil { // a session in which no record counts has no row
		none := &sql.Literal{Pos: s.Pos, Kind: sql.Number, Text: "0"}
		s.having = sql.And(&sql.Binary{Pos: s.Pos, Op: ">", X: &sql.Call{Pos: s.Pos, Name: "count"}, Y: none}, s.having)
	}
	if err := s.addCondition(s.node, "having", "HAVING", s.having, r.scope); err != nil {
		return err
	}
	return r.write()
}

// takeArrays adds the arrays among some groups to the key, and returns the others. A key can't hold a list, so it has an array's JSON,
// and the array itself is that of any row.
func (r *row) takeArrays(groups []sql.Expr) (rest []sql.Expr, _ error) {
	for _, e := range groups {
		if t, err := r.typeOf(e); err != nil || t.Kind != sqltype.List || r.ranking != nil || r.union != nil {
			rest = append(rest, e)
			continue
		}
		name := sql.Name{Pos: e.Place(), Text: r.freeName(stemOf(e))}
		if err := addKeyMember(&r.keys, sql.Item{Expr: sql.CallAt(e, "to_json", e), As: name}, r.in.scope); err != nil {
			return nil, err
		}
		r.arrays, r.unselected = append(r.arrays, e), append(r.unselected, name.Text)
	}
	return rest, nil
}

// addKeys adds the members of the key that no item names.
func (r *row) addKeys(groups []sql.Expr) error {
	for _, e := range groups {
		name := sql.Name{Pos: e.Place(), Text: r.freeName(stemOf(e))}
		if err := addKeyMember(&r.keys, sql.Item{Expr: e, As: name}, r.in.scope); err != nil {
			return err
		}
		r.unselected = append(r.unselected, name.Text)
	}
	r.keyed = namesOf(r.keys)
	return nil
}

func addMember(to *[]member, item sql.Item, scope scalar.Scope) error {
	x, err := scalar.Translate(item.Expr, sqltype.Type{}, scope)
	if err == nil {
		x = copied(item.Expr, x)
	}
	n := formula(item.Expr, item.As.Text, x)
	n.nameAt = item.As.Pos
	*to = append(*to, member{n, item.Expr, x.Type, true})
	return err
}

// addKeyMember is addMember for a member of a key, in which equal values must have equal bytes.
func addKeyMember(to *[]member, item sql.Item, scope scalar.Scope) error {
	if err := addMember(to, item, scope); err != nil {
		return err
	}
	added := (*to)[len(*to)-1]
	added.expr = scalar.Key(added.expr)
	return nil
}

// addAggregate adds an aggregate. One without a name gets one, and is not shown.
func (r *row) addAggregate(call *sql.Call, as sql.Name) error {
	if len(r.aggregates) == job.MaxAggregates {
		return sql.Errorf(call, sql.TooComplex, "", "more than %d aggregates", job.MaxAggregates)
	}
	filtered := r.byMicros(*call)
	filtered.Filter = sql.And(r.counts, filtered.Filter)
	a, err := scalar.TranslateAggregate(&filtered, r.in.scope)
	if err != nil {
		return err
	}
	n := formula(call, as.Text, a.Call())
	if !a.Where.IsZero() {
		n = mapping(call, as.Text, formula(call, "of", a.Call()), formula(cmp.Or[sql.Expr](call.Filter, call), "where", a.Where))
	}
	if a.Name == "quantile" {
		least, most := scalar.Extremes(call)
		r.extremes = append(r.extremes, least, most)
	}
	if as.Text == "" {
		stem := a.Name
		if len(a.Args) > 0 && shortName.MatchString(a.Args[0].String()) {
			stem += "_" + strings.ReplaceAll(a.Args[0].String(), ".", "_")
		}
		n.name = r.freeName(stem)
	} else {
		n.nameAt = as.Pos
	}
	op, _ := crdt.ParseOp(a.Name)
	r.ops = append(r.ops, op)
	r.aggregates = append(r.aggregates, member{n, call, a.Type, as.Text != ""})
	return nil
}

var shortName = regexp.MustCompile(`^[\w.]{1,30}$`)

// freeName returns a name such as sum_price that no other member has.
func (r *row) freeName(stem string) string {
	return freeName(stem, slices.Concat(r.names, namesOf(r.keys), namesOf(r.aggregates)))
}

func namesOf(members []member) []string {
	return lists.Map(members, func(m member) string { return m.name })
}

func nodesOf(members []member) []*node {
	return lists.Map(members, func(m member) *node { return m.node })
}

// scope is the scalar.Scope of a row. It adds the aggregates that are asked for.
func (r *row) scope(e sql.Expr, _ sqltype.Type) (scalar.Expr, bool, error) {
	if c := columnOf(e); r.ranking.gives(c) || r.union.gives(c) {
		return c.Expr, true, nil
	}
	if sql.IndexOf(r.arrays, e) >= 0 {
		return r.scope(sql.CallAt(e, "any_value", e), sqltype.Type{})
	}
	is := func(m member) bool { return sql.Equal(m.of, e) }
	members := r.keys
	if scalar.Aggregates(e) {
		if x, ok, err := scalar.ExactMean(e.(*sql.Call), r.in.scope, r.scope); ok {
			return x, true, err
		}
		if !slices.ContainsFunc(r.aggregates, is) {
			if err := r.addAggregate(e.(*sql.Call), sql.Name{}); err != nil {
				return scalar.Expr{}, false, err
			}
		}
		members = r.aggregates
	}
	_, constant := e.(*sql.Literal) // its type comes from its context, even if it is grouped by
	if i := slices.IndexFunc(members, is); i >= 0 && !constant {
		x := scalar.Field(members[i].typ, members[i].name)
		if slices.ContainsFunc(r.keys, is) {
			x = scalar.OfKey(x)
		}
		return x, true, nil
	}
	if bound := r.windows.nameOf(e); bound != "" {
		return scalar.Expr{}, false, bind.MisplacedBound(e, bound)
	}
	_, isColumn, err := r.in.scope(e, sqltype.Type{})
	if isColumn && r.ranking == nil && r.followsKey(r.groups, e) {
		return r.scope(sql.CallAt(e, "any_value", e), sqltype.Type{})
	}
	if isColumn {
		name := columnOf(e).name
		err = sql.Errorf(e, sql.WrongGrouping, fmt.Sprintf("GROUP BY %s, or an aggregate such as last(%[1]s)", name),
			"column %q must appear in the GROUP BY clause or be used in an aggregate function", name)
	}
	return scalar.Expr{}, false, err
}

// write adds the members to the stage and its source.
func (r *row) write() error {
	for _, call := range r.extremes {
		if len(r.aggregates) == job.MaxAggregates {
			break
		}
		if _, _, err := r.scope(call, sqltype.Type{}); err != nil {
			return err
		}
	}
	if r.aggregates == nil || r.looksLikeRanking() {
		if err := r.addAggregate(r.filler(), sql.Name{}); err != nil {
			return err
		}
	}
	if r.union == nil {
		r.in.writeKey(r.stage, nodesOf(r.keys))
		r.in.node.add(tall(mapping(r.stage, "aggregates", nodesOf(r.aggregates)...)))
	} else if err := r.writeCounts(); err != nil {
		return err
	}
	if r.derived != nil {
		r.node.add(tall(mapping(r.stage, "derive", nodesOf(r.derived)...)))
	}
	all := namesOf(slices.Concat(r.aggregates, r.derived))
	shown := lists.Filter(r.names, func(name string) bool { return slices.Contains(all, name) })
	if !slices.Equal(all, shown) {
		r.node.add(list(r.stage, "show", lists.Map(shown, func(name string) *node { return text(r.stage, "", name) })...))
		r.showsNoValues = len(shown) == 0
	}
	return nil
}

// looksLikeRanking reports whether the stage is a total whose aggregates all choose a record in the same way. A job takes that for a
// ranking, which has no row without records. With a count beside them it has one.
func (r *row) looksLikeRanking() bool {
	if r.ops == nil || r.ranking != nil || r.windows != nil || r.keys != nil {
		return false
	}
	spec := r.ops[0].Spec()
	return lists.All(r.ops, func(op crdt.Op) bool { return op == r.ops[0] }) && (spec.Picks != aggregate.NoRecord || spec.Takes.Ranks())
}

// writeKey adds a source's key. It is a list if each member is a field under its own name. A field of CSV may lose its type in a list.
func (s *source) writeKey(at sql.Node, members []*node) {
	s.keyNode = mapping(at, "key", members...)
	s.keyedByFields = lists.All(members, func(m *node) bool { return m.expr.Equal(s.reference(m.name)) && s.format != "csv" })
	if s.keyedByFields {
		s.keyNode = list(at, "key", lists.Map(members, func(m *node) *node { return text(m, "", m.name) })...)
	}
	s.node.add(s.keyNode)
}
