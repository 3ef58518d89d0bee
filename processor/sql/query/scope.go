package query

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// surroundings is what a query can read beside its own relations.
type surroundings struct {
	outer *link       // nil unless it stands in a subquery
	with  *namedQuery // the last of a chain; nil without
}

// origins is a set of the relations of one FROM, each a bit in the order of the text.
type origins uint64

// outside is among the origins of what may differ from one run of a subquery to the next.
const outside origins = 1 << bind.MaxRelations

func (o origins) within(all origins) bool { return o&^all == 0 }

// slot is the place of a column in the row of a level.
type slot struct {
	Column
	index int
	of    origins
	// reader stands for it in the expressions that the plan does not have.
	reader *logical.Column
	used   bool // others stay null, and are not held
}

// level is one SELECT. All its relations share one row, in which each fills its own slots. So an expression is translated once, wherever
// among the joins it is evaluated.
type level struct {
	*planner
	surroundings
	slots []*slot
	row   []crdt.Value // made for the first run

	slotFor  map[*logical.Column]*slot
	derived  map[*logical.Column]sql.Expr // the columns that have no slot, as expressions of those that have
	fields   map[string]field             // by their names in translations
	computed map[string]string            // the names of computed fields, by what they compute
	answers  map[question]scalar.Expr

	onlyTypes    bool    // its expressions never run, and may have any column or aggregate
	clauses      clauses // zero for a level that is no SELECT
	inWindows    []*node // the relations whose rows are in windows
	dependencies []dependency

	leaves     int
	nearest    origins // the right sides of ASOF JOIN. A row that WHERE rejects may be the nearest, so their scans have no bounds
	nullable   origins // that an outer join may fill with nulls
	equalities []equality
	bounds     map[int]Bound // by slot
}

// question is a node whose translation must not be repeated: it plans a subquery, or adds a value to the rows.
type question struct {
	node   sql.Expr
	groups *grouping
}

func (p *planner) level(around surroundings) *level {
	return &level{planner: p, surroundings: around,
		slotFor: map[*logical.Column]*slot{}, derived: map[*logical.Column]sql.Expr{},
		fields: map[string]field{}, computed: map[string]string{}, answers: map[question]scalar.Expr{}}
}

// addSlot adds a slot, which a column of its own reads.
func (l *level) addSlot(c Column, of origins) *slot {
	s := &slot{Column: c, index: len(l.slots), of: of, reader: new(logical.Column)}
	l.slots, l.slotFor[s.reader] = append(l.slots, s), s
	return s
}

// slotOf returns the slot that an expression consists of, or nil.
func (l *level) slotOf(e sql.Expr) *slot {
	c := logical.ColumnOf(e)
	if l.onlyTypes && c != nil && l.slotFor[c] == nil {
		l.slotFor[c] = l.addSlot(Column{c.Name.Text, c.Type}, 1)
	}
	return l.slotFor[c]
}

// usedSlots returns the indexes of the slots that are read of some relations.
func (l *level) usedSlots(of origins) (indexes []int) {
	for _, s := range l.slots {
		if s.used && s.of.within(of) {
			indexes = append(indexes, s.index)
		}
	}
	return indexes
}

// over returns the scope of rows with values of some types, and the expressions that read those.
func (p *planner) over(at sql.Node, types ...sqltype.Type) (scope, []sql.Expr) {
	l := p.level(surroundings{})
	return l.rows(), lists.Map(types, func(t sqltype.Type) sql.Expr { return l.addSlot(Column{Type: t}, 1).reader.At(at) })
}

// scope is the place of an expression in a SELECT. What is nil can't stand there.
type scope struct {
	*level
	groups   *grouping
	windows  *windowing
	sets     *expansion
	constant bool // nor can a column
}

func (l *level) rows() scope      { return scope{level: l} }
func (l *level) constants() scope { return scope{level: l, constant: true} }

// answer is a scalar.Scope.
func (s scope) answer(e sql.Expr, want sqltype.Type) (x scalar.Expr, ok bool, err error) {
	if err := s.count(e); err != nil {
		return x, true, err
	}
	if other := s.derived[logical.ColumnOf(e)]; other != nil {
		x, err = s.translate(other, want)
		return x, true, err
	}
	if s.onlyTypes && (isAggregate(e) || isGrouping(e)) {
		x, err = s.typeOfGroups(e.(*sql.Call))
		return x, true, err
	}
	if s.groups != nil {
		if x, ok, err := s.groups.answer(e); ok {
			return x, true, err
		}
	}
	if other := sql.Itemwise(e); other != nil {
		x, err = s.translate(other, want)
		return x, true, err
	}
	switch e := e.(type) {
	case *sql.Literal:
		return s.literal(e, want)
	case *sql.Cast:
		return s.cast(e)
	case *sql.Call:
		return s.call(e)
	case *sql.Param:
		x, err = s.param(e, want)
	case *sql.Ref:
		x, err = s.column(e)
	case *sql.Subquery:
		x, err = s.once(e, func() (scalar.Expr, error) { return s.subquery(e) })
	case *sql.Quantified:
		x, err = s.quantified(e)
	default:
		return x, false, nil
	}
	return x, true, err
}

func (s scope) once(e sql.Expr, translate func() (scalar.Expr, error)) (scalar.Expr, error) {
	q := question{e, s.groups}
	if x, ok := s.answers[q]; ok {
		return x, nil
	}
	x, err := translate()
	if err == nil {
		s.answers[q] = x
	}
	return x, err
}

func (s scope) column(e *sql.Ref) (scalar.Expr, error) {
	c := s.slotOf(e)
	switch {
	case c == nil:
		return s.outerColumn(e)
	case s.constant && !s.onlyTypes:
		return scalar.Expr{}, notConstant(e)
	}
	c.used = true
	return s.field(ofRelation, c.index, c.Type, c.of), nil
}

func notConstant(at sql.Node) error {
	return sql.Errorf(at, sql.WrongReference, "a constant or a parameter", "argument must not contain variables")
}

func is[T sql.Expr](e sql.Expr) bool {
	_, ok := e.(T)
	return ok
}

// isUntyped reports whether an expression takes its type from its context.
func isUntyped(e sql.Expr) bool {
	l, ok := e.(*sql.Literal)
	return is[*sql.Param](e) || (ok && (l.Kind == sql.String || l.Kind == sql.Null))
}

// sorted returns the expressions of ORDER BY.
func sorted(order []sql.Order) []sql.Expr {
	return lists.Map(order, func(o sql.Order) sql.Expr { return o.Expr })
}

func castTo(name string, e sql.Expr) sql.Expr {
	return &sql.Cast{Pos: e.Place(), X: e, To: sql.Type{Pos: e.Place(), Name: name}}
}
