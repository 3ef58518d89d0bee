package query

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// node is a part of FROM: a relation, an inner join of any number of parts, or an outer join of two.
type node struct {
	at    sql.Node
	has   origins
	needs origins // what it reads of the relations before it, and whether of the outside
	names []name

	table *table // of a relation
	first int    // its first slot

	parts   []*node
	on      []*condition
	typ     plan.JoinType
	nearest *nearest // of an ASOF JOIN; else nil
}

func (n *node) isInner() bool { return n.table == nil && n.typ == plan.Inner && n.nearest == nil }

// rule returns what a join gives for the rows of a part.
func (n *node) rule(part int) pairing.Rule { return pairing.RuleOf(n.typ, part) }

// outerJoins has the types of joins that are not inner. A right join is a left one with its parts swapped.
var outerJoins = map[string]plan.JoinType{"left": plan.Left, "right": plan.Left, "full": plan.Full}

// always returns conditions that all rows of the node meet.
func (n *node) always() []*condition {
	switch {
	case n.isInner():
		return n.on
	case n.typ == plan.Left, n.nearest != nil:
		return n.parts[0].always()
	}
	return nil
}

// condition is a part of WHERE or ON that is no AND.
type condition struct {
	*term
	written sql.Expr
	sides   []*term // of an equality between relations; else nil
	bounds  map[int]Bound
}

// conditions translates the parts of a clause, which may be nil.
func (l *level) conditions(e sql.Expr, clause string) ([]*condition, error) {
	return each(sql.Conjuncts(e), func(part sql.Expr) (*condition, error) { return l.conjunct(part, clause) })
}

func (l *level) conjunct(e sql.Expr, clause string) (*condition, error) {
	t, err := l.rows().condition(e, clause)
	if err != nil {
		return nil, err
	}
	c := &condition{term: t, written: e}
	if bits.OnesCount64(uint64(t.needs)) > 1 {
		c.sides, err = l.sidesOf(t)
	}
	return c, err
}

// sidesOf returns the two values whose ids are equal exactly if a condition holds and they are not null, or nil if there are none.
func (l *level) sidesOf(t *term) ([]*term, error) {
	sides := t.Equated()
	if sides == nil {
		return nil, nil
	}
	return each(sides, func(x scalar.Expr) (*term, error) { return l.compile(x, t.at) })
}

// fromClause translates FROM. Without one there is a single row without columns.
func (l *level) fromClause(f *sql.From) (*node, error) {
	switch {
	case f == nil:
		return &node{}, nil
	case f.AsOf != nil:
		return nil, sql.Errorf(f.AsOf, sql.Unsupported, "ASOF JOIN with a source of the table's changes; or a materialized view",
			"FOR SYSTEM_TIME needs earlier versions of rows, which a query can't read")
	case f.Window != nil:
		return l.leaf(f, func() (*table, error) { return l.windowed(f) })
	case f.Join != nil:
		return l.joinClause(f.Join)
	case f.Lateral:
		return l.lateral(f)
	}
	return l.leaf(f, func() (*table, error) {
		if f.Query != nil {
			return l.query(f.Query, l.surroundings)
		}
		if q := l.with.find(f); q != nil {
			return q.use(l.outer), nil
		}
		return l.named(f)
	})
}

// maxSlots bounds the columns of all relations of one FROM.
const maxSlots = 4 * maxItems

// leaf plans a relation, and gives it its slots and names.
func (l *level) leaf(f *sql.From, plan func() (*table, error)) (*node, error) {
	before := l.outer.uses()
	t, err := plan()
	if err != nil {
		return nil, err
	}
	t = cmp.Or(t.inFrom, t)
	if l.leaves == maxRelations || len(l.slots)+len(t.columns) > maxSlots {
		return nil, sql.Errorf(f.Name, sql.TooComplex, "", "FROM has more than %d relations or %d columns", maxRelations, maxSlots)
	}
	n := &node{at: f.Name, has: 1 << l.leaves, table: t, first: len(l.slots)}
	l.leaves++
	if l.outer.uses() != before {
		n.needs = outside
	}
	relation := cmp.Or(f.As.Text, f.Name.Text)
	if f.Call != nil {
		relation = cmp.Or(f.As.Text, f.Call.Name)
	}
	listed := listedOf(t.columns, t.own)
	shown, err := renamed(lists.Map(listed, func(i int) Column { return t.columns[i] }), f.Columns)
	if err != nil {
		return nil, err
	}
	n.names = make([]name, len(listed))
	for i, c := range t.columns {
		if at := slices.Index(listed, i); at >= 0 {
			n.names[at] = name{relation: undashed(relation), column: shown[at].Name, expr: l.addSlot(f.Name, shown[at], n.has)}
		} else {
			n.names = append(n.names, name{relation: undashed(relation), column: c.Name, expr: l.addSlot(f.Name, c, n.has), unlisted: true})
		}
	}
	l.noteDependencies(n)
	return n, l.memory.take(len(t.columns) * columnBytes)
}

// noteDependencies notes which of a relation's slots depend on others.
func (l *level) noteDependencies(n *node) {
	slots := l.slots[n.first:]
	if key := n.table.key; key != nil {
		l.dependencies = append(l.dependencies, dependency{lists.Map(key, func(i int) *slot { return slots[i] }), slots})
	}
	w := n.table.window
	if w == nil {
		return
	}
	l.inWindows = append(l.inWindows, n)
	bounds := []*slot{slots[w.start], slots[w.end]}
	if w.byStart {
		l.dependencies = append(l.dependencies, dependency{bounds[:1], bounds})
	}
	if w.byEnd {
		l.dependencies = append(l.dependencies, dependency{bounds[1:], bounds})
	}
}

// columnBytes is about what a plan takes for a column of a relation, with the term that a star makes of it.
const columnBytes = 1 << 10

// renamed returns columns of which the first have other names.
func renamed(columns []Column, names []sql.Name) ([]Column, error) {
	if len(names) > len(columns) {
		return nil, sql.Errorf(names[len(columns)], wrongReference, "", "%d names are given for %d columns", len(names), len(columns))
	}
	columns = slices.Clone(columns)
	for i, n := range names {
		columns[i].Name = n.Text
	}
	return columns, nil
}

// lateral plans a function or a query that may read the relations before it.
func (l *level) lateral(f *sql.From) (*node, error) {
	k := &link{scope: l.rows()}
	n, err := l.leaf(f, func() (*table, error) {
		if f.Call != nil {
			return l.planner.level(k.inside()).tableFunction(f)
		}
		return l.query(f.Query, k.inside())
	})
	if err != nil {
		return nil, err
	}
	inner := n.table
	n.needs |= k.origins()
	if f.Call != nil {
		n.names[0].whole = len(inner.columns) == 1 && !sql.MakesRecords(f.Call)
	}
	n.table = &table{columns: inner.columns, window: inner.window, run: func(r request) error {
		if err := k.bind(l.row); err != nil {
			return err
		}
		return inner.run(r)
	}}
	return n, nil
}

func (l *level) joinClause(j *sql.Join) (*node, error) {
	before := l.visible
	defer func() { l.visible = before }()
	left, err := l.fromClause(j.Left)
	if err != nil {
		return nil, err
	}
	l.visible = slices.Concat(before, left.names)
	right, err := l.fromClause(j.Right)
	if err != nil {
		return nil, err
	}
	n := &node{at: j, has: left.has | right.has, parts: []*node{left, right}, typ: outerJoins[j.Type]}
	if sql.MayLack(j.Type, 0) && right.needs&left.has != 0 {
		return nil, sql.Errorf(j, wrongReference, "JOIN or LEFT JOIN", "the right side of this join can't read its left side")
	}
	for i, part := range n.parts {
		if sql.MayLack(j.Type, i) {
			l.nullable |= part.has
		}
	}
	on, err := l.nameColumns(n, j)
	if err != nil {
		return nil, err
	}
	l.visible = n.names
	n.on, err = l.conditions(on, "ON")
	n.needs = (left.needs | right.needs) &^ n.has
	for _, c := range n.on {
		n.needs |= c.needs & outside
		if e, ok := l.equalityOf(c); ok && e[0].of.within(left.has) != e[1].of.within(left.has) {
			l.equalities = append(l.equalities, e)
		}
	}
	if j.AsOf && err == nil {
		l.nearest |= right.has
		n.nearest, err = l.nearestOf(n)
	}
	if j.Type == "right" {
		slices.Reverse(n.parts)
	}
	n.normalize()
	return n, err
}

// normalize makes one node of nested inner joins.
func (n *node) normalize() {
	if !n.isInner() {
		return
	}
	var parts []*node
	for _, part := range n.parts {
		if part.isInner() {
			parts = append(parts, part.parts...)
			n.on = slices.Concat(part.on, n.on)
		} else {
			parts = append(parts, part)
		}
	}
	n.parts = parts
}

// nameColumns gives a join its names, and returns its condition.
func (l *level) nameColumns(n *node, j *sql.Join) (on sql.Expr, _ error) {
	left, right := n.parts[0].names, n.parts[1].names
	for _, relation := range slices.Compact(lists.Map(right, func(n name) string { return n.relation })) {
		if relation != "" && under(left, relation) != nil {
			return nil, sql.Errorf(j, duplicateAlias, "AS and another name after one of them", "FROM has %q twice", strict.Shorten(relation))
		}
	}
	all := slices.Concat(left, right)
	on = j.On
	for place, column := range using(j, left, right) {
		pair, err := each([][]name{left, right}, func(side []name) (name, error) { return pick(under(side, ""), column) })
		if err != nil {
			return nil, err
		}
		x, y := pair[0].expr, pair[1].expr
		if x == nil || y == nil {
			return nil, sql.Errorf(column, sql.UnknownColumn, "a column that both sides have", "column %q specified in USING clause does not exist", strict.Shorten(column.Text))
		}
		for i := range all {
			all[i].merged = all[i].merged || all[i].expr == x || all[i].expr == y
		}
		n.names = append(n.names, name{column: pair[0].column, expr: l.merge(j, x, y)})
		op := "="
		if j.AsOf && place == len(j.Using)-1 {
			op = ">="
		}
		on = sql.And(on, &sql.Binary{Pos: column.Pos, Op: op, X: placed(x, column), Y: placed(y, column)})
		if err := l.meter.Check(); err != nil {
			return nil, err
		}
	}
	n.names = append(n.names, all...)
	return on, nil
}

// using returns the columns of USING or NATURAL.
func using(j *sql.Join, left, right []name) (columns []sql.Name) {
	if !j.Natural {
		return j.Using
	}
	others := columnsOf(listedUnder(right, ""))
	for _, column := range columnsOf(listedUnder(left, "")) {
		if slices.Contains(others, column) {
			columns = append(columns, sql.Name{Pos: j.Pos, Text: column})
		}
	}
	return columns
}

// merge returns the value of a column of USING. Where it can be one of the two, conditions on it narrow the scans.
func (l *level) merge(j *sql.Join, x, y sql.Expr) sql.Expr {
	if j.Type == "right" {
		x, y = y, x
	}
	a, b := l.slotOf(x), l.slotOf(y)
	if j.Type != "full" && a != nil && b != nil && a.Type.Base() == b.Type.Base() && a.Type.IsLocal() == b.Type.IsLocal() {
		return x
	}
	return &sql.Call{Pos: j.Pos, Name: "coalesce", Args: []sql.Expr{x, y}}
}
