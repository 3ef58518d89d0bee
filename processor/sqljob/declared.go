package sqljob

import (
	"regexp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file follows the list after a materialized view's name: its columns, and its primary key.

// declares reports whether a view has such a list. v may be nil.
func declares(v *sql.CreateView) bool { return v != nil && (v.Columns != nil || v.Key != nil) }

// declare returns the stage's rows as a view declares them. unique says that no two have the same primary key.
// bounds is as for keepLast, or nil.
func (s *stage) declare(v *sql.CreateView, unique bool) (_ *stage, bounds []string, err error) {
	switch {
	case !declares(v):
		return s, nil, nil
	case v.Columns != nil && len(v.Columns) != len(s.items):
		return nil, nil, sql.Errorf(v.Name, sql.Syntax, "as many in both", "%s has %d columns, and its query %d", v.Name.Written, len(v.Columns), len(s.items))
	}
	s.items = slices.Clone(s.items)
	for i, def := range v.Columns {
		s.items[i].As = def.Name
		s.items[i].Expr, err = s.assign(s.items[i].Expr, def.Type)
		if err != nil {
			return nil, nil, err
		}
	}
	key, err := s.positions(v.Key)
	if err != nil || key == nil || s.isKeyedBy(key) {
		return s, nil, err
	}
	if set := optionAt(v.Options, uniqueKeyOption); set != nil && set.Text == "true" && !unique {
		return nil, nil, sql.Errorf(set, sql.Unsupported, "ON CONFLICT DO DEDUPLICATE (in a view, no "+uniqueKeyOption+"), which keeps the last one; or ROW_NUMBER() = 1 for each key",
			"several rows may have one primary key, and keeping the first of them or failing is not supported")
	}
	return s.keepLast(key, v.Key[0])
}

// uniqueKeyOption rejects a view unless its query is known to have one row for each primary key. Only SQL has this option.
const uniqueKeyOption = "unique_key"

// assign returns an expression in a column's type. It casts only where values would change, since a cast hides a key or a bound.
func (s *stage) assign(e sql.Expr, to sql.Type) (sql.Expr, error) {
	if to.Name == "" {
		return e, nil
	}
	have, err := s.typeOfItem(e)
	if err != nil {
		return nil, err
	}
	want, err := scalar.ColumnType(to)
	if err != nil {
		return nil, err
	}
	same := have.Base() == want.Base()
	switch {
	case want.IsDate():
		same = have.IsDate()
	case want.Kind == sqltype.List: // the cast leaves what has its type
		same = false
	case want.Kind == sqltype.Decimal:
		same = same && (want.Scale < 0 || want.Scale == have.Scale)
	case want.Base() == sqltype.Text: // a length is not checked
		to.Args = nil
		same = same && (!want.IsTextual() || have.String() == want.String())
	case want.IsTime() && len(to.Args) > 0 && to.Args[0] <= 3:
		to.Args = []int{3}
		same = same && !have.Micros
	}
	if same {
		return e, nil
	}
	return &sql.Cast{Pos: e.Place(), X: e, To: to}, nil
}

// typeOfItem is typeOf for an expression that may have the bounds of the stage's own windows.
func (s *stage) typeOfItem(e sql.Expr) (sqltype.Type, error) {
	return s.typeOf(s.windows.as(s.windows.next(), e))
}

// positions returns where the items of some names stand.
func (s *stage) positions(names []sql.Name) (list []int, _ error) {
	known := lists.Map(s.items, func(item sql.Item) string { return item.As.Text })
	for _, name := range names {
		i := slices.IndexFunc(s.items, func(item sql.Item) bool { return item.As.Text == name.Text || item.As.Text == name.Written })
		switch {
		case i < 0:
			return nil, sql.NoColumn(name, name.Text, known, "a column of the view")
		case slices.Contains(list, i):
			return nil, sql.Errorf(name, sql.WrongValue, "each column once", "column %q appears twice in primary key constraint", name.Written)
		}
		list = append(list, i)
	}
	return list, nil
}

// isKeyedBy reports whether the items at some positions are the window and the key of the stage's rows, and no further stage is needed.
func (s *stage) isKeyedBy(key []int) bool {
	computes := func(item sql.Item) bool { return s.needsBounds(item.Expr) && !s.isOwnBound(item) }
	if !s.grouped || slices.ContainsFunc(s.items, computes) {
		return false
	}
	rest, apart := s.windows.apart(s.itemsAt(key))
	if s.windows != nil && (!apart || (s.windows.call.Kind == "session" && len(key)-len(rest) < 2)) {
		return false
	}
	return len(rest) == len(s.groups) && lists.All(s.groups, func(e sql.Expr) bool { return sql.IndexOf(rest, e) >= 0 })
}

// isOwnBound reports whether an item is window_start or window_end of the stage's rows, under that name.
func (s *stage) isOwnBound(item sql.Item) bool {
	return isBound(item.As.Text) && s.windows.nameOf(item.Expr) == item.As.Text && (s.grouped || s.windows.call.Kind != "session") &&
		!s.windows.of.Inclusive
}

// keepLast returns the last row of each key, which is the items at some positions. So that key names a row, and a sink can retract by it.
// If it tells windows apart, rows stay in theirs. bounds then has, for each item, the bound that it equals, or "".
func (s *stage) keepLast(key []int, at sql.Node) (_ *stage, bounds []string, err error) {
	if s.cuts() && !s.combines() {
		return nil, nil, sql.Errorf(at, sql.Unsupported, "GROUP BY the windows", "a primary key of records in windows is not supported")
	}
	call := &sql.Call{Pos: at.Place(), Name: "row_number", Over: &sql.Over{Pos: at.Place()}}
	r := &ranking{call: call, n: 1, place: newPlace(call), ofKey: true}
	r.order = lists.Map(s.recency(key, at), func(e sql.Expr) sql.Order { return sql.Order{Expr: e, Descending: true} })
	if s.combines() || s.in.table {
		if s, err = s.close(r.parts()...); err != nil {
			return nil, nil, err
		}
	}
	inKey := s.itemsAt(key)
	_, windowed := s.windows.apart(lists.Filter(inKey, func(e sql.Expr) bool { return isBound(s.windows.nameOf(e)) }))
	windowed = windowed && s.windows.call.Kind != "session"

	bounds = make([]string, len(s.items))
	for i, item := range s.items {
		if name := s.windows.nameOf(item.Expr); windowed && isBound(name) {
			bounds[i] = name
		}
		if bounds[i] == "" || !s.isOwnBound(item) {
			s.items[i].Expr = s.windows.asValues(item.Expr)
		}
	}
	for n, i := range key {
		if bounds[i] == "" {
			inKey[n] = s.items[i].Expr
		}
	}
	r.partition = inKey
	s, err = s.rank(r)
	return s, bounds, err
}

// recency returns what is greatest in the last row of a key. It is nil where the engine's own order of rows tells that, or must stand for it.
func (s *stage) recency(key []int, at sql.Node) []sql.Expr {
	inKey := func(e sql.Expr) bool { return sql.IndexOf(s.itemsAt(key), e) >= 0 }
	switch {
	case s.readsTopic() && !s.in.table && s.in.time != recordTime && !s.in.explodes:
		return s.in.position(at)
	case s.grouped && s.windows == nil && s.ranking == nil && s.union == nil && !lists.All(s.groups, inKey): // these rows have no time
		changed := "max"
		if s.dropsRepeats() { // only its first record changes such a row
			changed = "min"
		}
		return lists.Map(s.in.position(at), func(e sql.Expr) sql.Expr { return sql.CallAt(at, changed, e) })
	}
	return nil
}

// position returns what sorts the source's records as its log does, or its rows as their events.
func (s *source) position(at sql.Node) []sql.Expr {
	if s.before != nil {
		order := &column{Expr: scalar.Field(sqltype.Type{Kind: sqltype.Text}, "$order"), name: "order"}
		return []sql.Expr{order.at(at)}
	}
	return []sql.Expr{s.find(sql.Name{Written: recordTime}).at(at), s.find(sql.Name{Written: "$offset"}).at(at)}
}

func (s *stage) itemsAt(positions []int) []sql.Expr {
	return lists.Map(positions, func(i int) sql.Expr { return s.items[i].Expr })
}

// asValues returns an expression in which the bounds of the windows are columns like others. w may be nil.
func (w *windowing) asValues(e sql.Expr) sql.Expr {
	return sql.Rewrite(e, func(e sql.Expr) sql.Expr {
		if name := w.nameOf(e); name != "" {
			return (&column{Expr: columnOf(e).Expr, name: name, notNull: true}).at(e)
		}
		return nil
	})
}

// Column is a column of a view.
type Column struct {
	Name   string // as flat rows spell it
	Member string // of the job's rows, which has its values
	Date   bool   // those values are midnights that stand for dates
}

// output is a Column with what a sink needs to know of it.
type output struct {
	Column
	def sql.ColumnDef // without a declaration it has only the name
	typ sqltype.Type
}

var plainMember = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]{0,62}$`)

// keepsMember reports whether a running job, which may be nil, has a column under a member with the prefix the_. Earlier releases gave
// that to all names which are not plain, and the job's state and sinks have it.
func keepsMember(running *plan.Plan, column, member string) bool {
	if running == nil || (plainMember.MatchString(column) && !job.IsRowMember(column)) {
		return false
	}
	last := running.Last()
	isValue := slices.ContainsFunc(last.ValueColumns(), func(c plan.RowColumn) bool { return c.Name == member })
	return slices.Contains(last.Key, member) || (isValue && !job.IsRowMember(column)) // the job file prefixes those itself
}

// outputs returns the columns of a view whose rows the stage has. It renames the items whose names a job's rows can't have.
// With showsBounds, queries get bounds under their own names too. running is nil for a new job.
func (s *stage) outputs(v *sql.CreateView, bounds []string, showsBounds bool, running *plan.Plan) (list []output, _ error) {
	taken := lists.Map(s.items, func(item sql.Item) string { return item.As.Text })
	for i, item := range s.items {
		name := item.As.Text
		o := output{Column: Column{Name: name, Member: name}, def: sql.ColumnDef{Name: item.As}}
		if v.Columns != nil {
			o.def = v.Columns[i]
			o.Name = o.def.Name.Written
		}
		if name != "" && slices.Index(taken, name) < i {
			return nil, sql.Errorf(item.As, sql.Syntax, "a name of its own", "column %q specified more than once", name)
		}
		member := freeName(plainName("the_"+name), taken)
		// A PostgreSQL table has columns of its own beside the key's.
		inTable := !showsBounds && name != "key" && job.IsRowMember(name) && (!s.grouped || sql.IndexOf(s.groups, item.Expr) >= 0)
		if (isBound(name) || (declares(v) && (inTable || keepsMember(running, name, member)))) && name != "" && !s.isOwnBound(item) {
			o.Member = member
			s.items[i].As.Text = o.Member
			taken = append(taken, o.Member)
			if showsBounds {
				s.showBound(item)
			}
		}
		if bounds != nil && bounds[i] != "" {
			o.Member = bounds[i]
		} else if earlier := sql.IndexOf(sql.Expressions(s.items[:i]), item.Expr); earlier >= 0 && sql.IndexOf(s.groups, item.Expr) >= 0 { // only the first can be in the key
			o.Member = list[earlier].Member
		}
		o.typ, _ = s.typeOfItem(item.Expr) // a mistake is reported later
		o.Date = o.typ.IsDate()
		list = append(list, o)
	}
	return list, nil
}
