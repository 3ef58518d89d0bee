package logical

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/sql"
)

// The types of joins. Semi and Anti keep the rows of the first side that have a partner, and that have none.
const Inner, Left, Right, Full, Semi, Anti = "inner", "left", "right", "full", "semi", "anti"

// These calls mark the comparison by which a join seeks only the nearest rows of its second side. No text can name them.
const (
	// NearestOf has the comparison, and then the equalities. The join's other conditions are tested of the nearest rows.
	NearestOf = "nearest of"
	// NearestSuffices has only the comparison. A ranking follows, so the join may also give further rows.
	NearestSuffices = "nearest suffices"
)

// Join gives the pairs of rows for which a condition is true.
type Join struct {
	sql.Pos
	Type  string
	Sides [2]Node
	On    sql.Expr // nil for all pairs
	// AsOf has the time of FOR SYSTEM_TIME at the side that is looked up. Each row of the other side meets the version of that time.
	AsOf [2]sql.Expr
	// Expires says that a view's option bounds the time between the two records, if the condition does not.
	Expires bool
	// OfValue says that the second side is a subquery in an expression.
	OfValue bool
	// Nearest says that it is the ASOF JOIN of a query: a row of the first side meets only the nearest row, by one inequality.
	Nearest bool
}

// Columns implements Node.
func (j *Join) Columns() []*Column {
	if j.Type == Semi || j.Type == Anti {
		return j.Sides[0].Columns()
	}
	return slices.Concat(j.Sides[0].Columns(), j.Sides[1].Columns())
}

// Exprs implements Node.
func (j *Join) Exprs() []sql.Expr { return []sql.Expr{j.On} }

func (j *Join) inputs() []*Node                 { return []*Node{&j.Sides[0], &j.Sides[1]} }
func (j *Join) sources(func(*Column, sql.Expr)) {}

// LookedUp returns the side that has FOR SYSTEM_TIME, or -1.
func (j *Join) LookedUp() int {
	return slices.IndexFunc(j.AsOf[:], func(e sql.Expr) bool { return e != nil })
}

// SeeksNearest reports whether the join has only the nearest rows of its second side.
func (j *Join) SeeksNearest() bool {
	return sql.HasPart(j.On, func(e sql.Expr) bool { return sql.IsCall(e, NearestOf) })
}

// Matching is a join's condition, sorted by what its parts do.
type Matching struct {
	// Window has the windows within which rows meet, or is nil.
	Window *Window
	// Interval says that the time between two records is bounded both ways.
	Interval bool
	// Equalities has the operands of the other equalities between the sides, in the order of those.
	Equalities [][2]sql.Expr
	// Rest has the remaining conditions.
	Rest []sql.Expr
}

// Matching sorts the condition of a join.
func (d *Deriver) Matching(j *Join) (m Matching) {
	sides := [2]*Properties{d.Of(j.Sides[0]), d.Of(j.Sides[1])}
	sideOf := j.sideFinder()
	pair := func(e sql.Expr) (pair [2]sql.Expr, ok bool) {
		x, y, ok := sql.Equality(e)
		if ok && sideOf(x) == 1 {
			x, y = y, x
		}
		return [2]sql.Expr{x, y}, ok && sideOf(x) == 0 && sideOf(y) == 1
	}
	isOfWindows := func(e sql.Expr) bool {
		p, ok := pair(e)
		return ok && sides[0].Fact(p[0]).Bound != "" && sides[0].Fact(p[0]).Bound == sides[1].Fact(p[1]).Bound
	}
	tellsApart := func(e sql.Expr) bool {
		p, _ := pair(e)
		return isOfWindows(e) && sides[0].TellsWindowsApart(p[:1])
	}

	conditions := sql.Conjuncts(j.On)
	switch table := j.LookedUp(); {
	case j.SeeksNearest():
	case table >= 0:
		if w := sides[1-table].Window; w != nil && w.Call.Kind != Session {
			m.Window = w
		}
	case sides[0].Window.Same(sides[1].Window) && slices.ContainsFunc(conditions, tellsApart):
		m.Window = sides[0].Window
		conditions = slices.DeleteFunc(conditions, isOfWindows)
	case !sides[0].IsTable() && !sides[1].IsTable():
		var bounds Bounds
		bounds, conditions = TakeInterval(conditions, func(e sql.Expr) (int, int64, bool) {
			side := sideOf(e)
			if side < 0 {
				return 0, 0, false
			}
			return side, sides[side].Fact(e).Offset, sides[side].Fact(e).Timed
		}, func(e sql.Expr) bool { return IsColumn(e) && ColumnOf(e).Type.Micros })
		m.Interval = bounds.Bounded || j.Expires
	}
	for _, e := range conditions {
		if p, ok := pair(e); ok {
			m.Equalities = append(m.Equalities, p)
		} else {
			m.Rest = append(m.Rest, e)
		}
	}
	return m
}

// IsTable reports whether the rows are those of a source that is a table.
func (p *Properties) IsTable() bool { return p.Records != nil && p.Records.Table.Updating }

// sideFinder returns a function that gives the side whose columns alone an expression has, or -1.
func (j *Join) sideFinder() func(sql.Expr) int {
	second := map[*Column]bool{}
	for _, c := range j.Sides[1].Columns() {
		second[c] = true
	}
	return func(e sql.Expr) int {
		columns := lists.Filter(ColumnsIn(e), func(c *Column) bool { return c.Constant == nil })
		switch ofSecond := lists.Count(columns, func(c *Column) bool { return second[c] }); {
		case len(columns) == 0 || (ofSecond > 0 && ofSecond < len(columns)):
			return -1
		case ofSecond > 0:
			return 1
		}
		return 0
	}
}

func (j *Join) derive(d *Deriver) *Properties {
	m, table := d.Matching(j), j.LookedUp()
	p := &Properties{Window: m.Window, facts: map[*Column]Fact{}}
	var meetsOne [2]bool // a row of that side has at most one partner
	for i, side := range j.Sides {
		rows := d.read(side)
		switch timed := table == 1-i || (m.Interval && (j.Type == Inner || j.Keeps(i)) && j.Type != Full); {
		case m.Window != nil:
			rows.keepTimes(isBound)
		case timed:
			rows.leaveWindows()
			rows.keepTimes(Fact.IsEventTime)
		default:
			rows.leaveWindows()
			rows.keepTimes(none)
		}
		if sql.MayLack(j.Type, i) {
			rows.updateAll(func(f *Fact) { f.NotNull, f.fixed = false, false })
		}
		maps.Copy(p.facts, rows.facts)
		p.Updating = p.Updating || (rows.Updating && i != table)
		p.Waits = p.Waits || rows.Waits
		meetsOne[1-i] = d.namesOneRow(j, m, i)
	}

	withdraws := j.Type != Inner && j.Type != Semi // a row without a partner gives way to a pair
	bounded := m.Window != nil || m.Interval || table >= 0
	p.Updating = p.Updating || (withdraws && !bounded) || j.SeeksNearest()
	p.Waits, p.Global = p.Waits || (withdraws && bounded) || table >= 0, !bounded
	j.addKeys(p, [2][][]*Column{d.Of(j.Sides[0]).Keys, d.Of(j.Sides[1]).Keys}, meetsOne)
	return p
}

// Keeps reports whether the join has rows of one side alone.
func (j *Join) Keeps(side int) bool {
	return sql.MayLack(j.Type, 1-side) || (side == 0 && (j.Type == Semi || j.Type == Anti))
}

// namesOneRow reports whether the join's condition names at most one row of a side.
func (d *Deriver) namesOneRow(j *Join, m Matching, side int) bool {
	rows := d.read(j.Sides[side])
	rows.assume(sql.Conjunction(lists.Filter(m.Rest, func(e sql.Expr) bool { return j.sideFinder()(e) == side })))
	var equated []*Column
	for _, pair := range m.Equalities {
		equated = append(equated, ColumnOf(pair[side]))
	}
	for c, f := range rows.facts {
		if m.Window != nil && f.Bound != "" {
			equated = append(equated, c)
		}
	}
	return rows.IsUnique(equated...)
}

// addKeys gives a join's rows the keys that follow from those of its sides.
func (j *Join) addKeys(p *Properties, keys [2][][]*Column, meetsOne [2]bool) {
	if j.Type == Inner {
		p.assume(j.On)
	}
	for i := range keys {
		alone := j.Type == Semi || j.Type == Anti
		if (alone && i == 0) || (!alone && meetsOne[i] && !sql.MayLack(j.Type, i) && j.LookedUp() != i) {
			for _, key := range keys[i] {
				p.addKey(key)
			}
		}
	}
	if j.Type == Full || j.Type == Semi || j.Type == Anti {
		return
	}
	for _, a := range keys[0] {
		for _, b := range keys[1] {
			p.addKey(slices.Concat(a, b))
		}
	}
}

// takesWindows is true of a join within the same tumbling windows, whose other conditions don't read their bounds too early.
func (j *Join) takesWindows(d *Deriver) bool {
	m, a, b := d.Matching(j), d.Of(j.Sides[0]), d.Of(j.Sides[1])
	if m.Window == nil || m.Window.Call.Kind != Tumble || j.LookedUp() >= 0 || a.filtersBounds || b.filtersBounds {
		return false
	}
	others := m.Rest
	for _, pair := range m.Equalities {
		others = append(others, pair[:]...)
	}
	testsLater := j.Type == Inner && (a.Records == nil || b.Records == nil)
	return testsLater || !(a.readsBounds(others...) || b.readsBounds(others...))
}

func (j *Join) need(*Deriver) need {
	table := j.LookedUp()
	if table < 0 {
		return need{}
	}
	time := j.AsOf[table]
	return need{input: j.Sides[1-table], time: time, level: required, met: func(p *Properties) bool { return p.Fact(time).IsEventTime() }}
}

func (j *Join) describe(d *Deriver) string {
	kind := "Join"
	switch m := d.Matching(j); {
	case j.LookedUp() >= 0:
		kind = "Lookup join"
	case j.Nearest:
		kind = "Asof join"
	case m.Window != nil:
		kind = "Window join"
	case m.Interval:
		kind = "Interval join"
	}
	return kind + " " + strings.ToUpper(j.Type) + clause("AS OF", cmp.Or(j.AsOf[:]...)) + clause("ON", j.On)
}
