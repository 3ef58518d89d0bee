package query

import (
	"cmp"
	"math/bits"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/pairing"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// node is a part of FROM: a relation, an inner join of any number of parts, or an outer join of two.
type node struct {
	at    sql.Node
	has   origins
	needs origins // what it reads of the relations before it, and whether of the outside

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

// fromClause translates the joins and the relations of a SELECT.
func (l *level) fromClause(n logical.Node) (*node, error) {
	if j, ok := n.(*logical.Join); ok {
		return l.joinClause(j)
	}
	if v, ok := n.(*logical.Values); ok && v.Own == nil {
		return &node{}, nil
	}
	return l.leaf(n)
}

// maxSlots bounds the columns of all relations of one FROM.
const maxSlots = 4 * bind.MaxSelected

// placement is a relation's table, with the position that each column of the plan has in its rows.
type placement struct {
	*table
	at    map[*logical.Column]int
	needs origins // what it reads of the relations before it
}

// inOrder returns the placement of a table that begins with some columns.
func inOrder(t *table, columns []*logical.Column) placement {
	p := placement{table: cmp.Or(t.inFrom, t), at: map[*logical.Column]int{}}
	for i, c := range columns {
		p.at[c] = i
	}
	return p
}

// leaf translates a relation, and gives it its slots.
func (l *level) leaf(relation logical.Node) (*node, error) {
	before := l.outer.uses()
	p, err := l.place(relation)
	if err != nil {
		return nil, err
	}
	if len(l.slots)+len(p.columns) > maxSlots {
		return nil, sql.Errorf(relation, sql.TooComplex, "", "FROM has more than %d columns", maxSlots)
	}
	n := &node{at: relation, has: 1 << l.leaves, needs: p.needs, table: p.table, first: len(l.slots)}
	l.leaves++
	if l.outer.uses() != before {
		n.needs |= outside
	}
	slots := lists.Map(p.columns, func(c Column) *slot { return l.addSlot(c, n.has) })
	for _, c := range relation.Columns() {
		if i, ok := p.at[c]; ok {
			l.slotFor[c] = slots[i]
		} else if p.window != nil {
			l.addBound(c, slots[p.window.start], slots[p.window.end])
		}
	}
	l.noteDependencies(n)
	return n, l.memory.take(len(p.columns) * columnBytes)
}

// place translates a relation.
func (l *level) place(relation logical.Node) (placement, error) {
	rows, own := relation, relation.Columns()
	switch n := relation.(type) {
	case *logical.Scan:
		return l.scanned(n)
	case *logical.Window:
		return l.windowed(n)
	case *logical.Series:
		return l.lateral(n, n.Own)
	case *logical.View:
		if n.Lateral {
			return l.lateral(n.Query, n.Own)
		}
		if q := l.with.find(n.Query); q != nil {
			return inOrder(q.use(l.outer), n.Own), nil
		}
		rows, own = n.Query, n.Own
	}
	t, err := l.table(rows, l.surroundings)
	if err != nil {
		return placement{}, err
	}
	return inOrder(t, own), nil
}

// scanned returns the job, the table or the part of the catalog that a scan reads.
func (p *planner) scanned(n *logical.Scan) (placement, error) {
	of := p.tables[n.Table]
	t, err := p.named(of.from)
	at := map[*logical.Column]int{}
	for _, r := range n.Reads {
		at[r.Column] = slices.Index(of.fields, r.Field)
	}
	return placement{table: t, at: at}, err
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

// lateral translates a function or a query that may read the relations before it. own has the columns that stand for its own.
func (l *level) lateral(rows logical.Node, own []*logical.Column) (placement, error) {
	k := &link{scope: l.rows()}
	t, err := l.table(rows, k.inside())
	if err != nil {
		return placement{}, err
	}
	p := inOrder(t, own)
	inner := p.table
	p.needs = k.origins()
	p.table = &table{columns: inner.columns, window: inner.window, run: func(r request) error {
		if err := k.bind(l.row); err != nil {
			return err
		}
		return inner.run(r)
	}}
	return p, nil
}

func (l *level) joinClause(j *logical.Join) (*node, error) {
	parts, err := each(j.Sides[:], l.fromClause)
	if err != nil {
		return nil, err
	}
	left, right := parts[0], parts[1]
	n := &node{at: j, has: left.has | right.has, parts: parts, typ: outerJoins[j.Type]}
	if sql.MayLack(j.Type, 0) && right.needs&left.has != 0 {
		return nil, sql.Errorf(j, sql.WrongReference, "JOIN or LEFT JOIN", "the right side of this join can't read its left side")
	}
	for i, part := range n.parts {
		if sql.MayLack(j.Type, i) {
			l.nullable |= part.has
		}
	}
	n.on, err = l.conditions(j.On, "ON")
	n.needs = (left.needs | right.needs) &^ n.has
	for _, c := range n.on {
		n.needs |= c.needs & outside
		if e, ok := l.equalityOf(c); ok && e[0].of.within(left.has) != e[1].of.within(left.has) {
			l.equalities = append(l.equalities, e)
		}
	}
	if j.Nearest && err == nil {
		l.nearest |= right.has
		n.nearest, err = l.nearestOf(n)
	}
	if j.Type == logical.Right {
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
