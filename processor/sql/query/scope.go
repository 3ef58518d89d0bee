package query

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// surroundings is what a query can name beside its own relations.
type surroundings struct {
	outer *link       // nil unless it stands in a subquery
	with  *namedQuery // the last of a chain; nil without
}

// origins is a set of the relations of one FROM, each a bit in the order of the text.
type origins uint64

// outside is among the origins of what may differ from one run of a subquery to the next.
const outside origins = 1 << maxRelations

// maxRelations bounds the relations of one FROM.
const maxRelations = 63

func (o origins) within(all origins) bool { return o&^all == 0 }

// slot is the place of a column in the row of a level.
type slot struct {
	Column
	index int
	of    origins
	used  bool // others stay null, and are not held
}

// level is one SELECT. All its relations share one row, in which each fills its own slots. So an expression is translated once, wherever
// among the joins it is evaluated.
type level struct {
	*planner
	surroundings
	slots []*slot
	row   []crdt.Value // made for the first run

	visible  []name // those that the clause at hand can use
	resolved map[*sql.Column]name
	fields   map[string]field  // by their names in translations
	computed map[string]string // the names of computed fields, by what they compute
	answers  map[question]scalar.Expr

	written      *sql.Select // nil for a level that is none of the text
	groupWindow  *sql.Call   // TUMBLE, HOP or SESSION in its GROUP BY; nil without
	inWindows    []*node     // the relations whose rows are in windows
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
		resolved: map[*sql.Column]name{}, fields: map[string]field{}, computed: map[string]string{}, answers: map[question]scalar.Expr{}}
}

// addSlot returns the expression that reads a new slot.
func (l *level) addSlot(at sql.Node, c Column, of origins) sql.Expr {
	s := &slot{Column: c, index: len(l.slots), of: of}
	l.slots = append(l.slots, s)
	return &sql.Ref{Pos: at.Place(), To: s}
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
	return l.rows(), lists.Map(types, func(t sqltype.Type) sql.Expr { return l.addSlot(at, Column{Type: t}, 1) })
}

// scope is the place of an expression in a SELECT. What is nil can't stand there.
type scope struct {
	*level
	groups   *grouping
	windows  *windowing
	sets     *expansion
	constant bool       // nor can a column
	aliases  []sql.Item // that a name may stand for, if no column has it
}

func (l *level) rows() scope      { return scope{level: l} }
func (l *level) constants() scope { return scope{level: l, constant: true} }

// answer is a scalar.Scope.
func (s scope) answer(e sql.Expr, want sqltype.Type) (x scalar.Expr, ok bool, err error) {
	if err := s.count(e); err != nil {
		return x, true, err
	}
	if bound := s.groupBound(e); bound != nil {
		x, err = s.translate(bound, want)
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
	case *sql.Column:
		x, err = s.column(e)
	case *sql.Ref:
		x, err = s.slot(e)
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

func (s scope) slot(e *sql.Ref) (scalar.Expr, error) {
	if s.constant {
		return scalar.Expr{}, sql.Errorf(e, wrongReference, "a constant or a parameter", "argument must not contain variables")
	}
	c := e.To.(*slot)
	c.used = true
	return s.field(ofRelation, c.index, c.Type, c.of), nil
}

func (s scope) column(c *sql.Column) (scalar.Expr, error) {
	n, err := s.resolve(c)
	switch {
	case err != nil:
		return scalar.Expr{}, err
	case n.expr != nil:
		return s.translate(placed(n.expr, c), sqltype.Type{})
	case s.outer.knows(c):
		return s.outerColumn(c)
	case len(c.Path) == 1 && c.Path[0].Text == "user":
		return scalar.Quoted(s.session.User), nil
	}
	if i := aliased(c, s.aliases); i >= 0 {
		e := s.aliases[i].Expr
		s.aliases = s.aliases[:i]
		return s.translate(e, sqltype.Type{})
	}
	return scalar.Expr{}, s.unknown(c)
}

// aliased returns the index of the item whose alias a name is, or -1.
func aliased(c *sql.Column, items []sql.Item) int {
	return slices.IndexFunc(items, func(item sql.Item) bool { return len(c.Path) == 1 && item.As.Text == c.Path[0].Text })
}

// placed returns what a name stands for, at the place where it is written.
func placed(e sql.Expr, at sql.Node) sql.Expr {
	if r, ok := e.(*sql.Ref); ok {
		return &sql.Ref{Pos: at.Place(), To: r.To}
	}
	return e
}

func is[T sql.Expr](e sql.Expr) bool {
	_, ok := e.(T)
	return ok
}

func isColumn(e sql.Expr) bool { return is[*sql.Column](e) || is[*sql.Ref](e) }

// isUntyped reports whether an expression takes its type from its context.
func isUntyped(e sql.Expr) bool {
	l, ok := e.(*sql.Literal)
	return is[*sql.Param](e) || (ok && (l.Kind == sql.String || l.Kind == sql.Null))
}

// has reports whether any part of an expression matches. It looks into OVER, but not into subqueries.
func has(e sql.Expr, match func(sql.Expr) bool) bool {
	return sql.HasPart(e, func(part sql.Expr) bool {
		if !sql.HasOver(part) {
			return match(part)
		}
		o := part.(*sql.Call).Over
		// It does not follow windows within OVER, since a named window may name itself there.
		return match(part) || slices.ContainsFunc(slices.Concat(o.PartitionBy, sorted(o.OrderBy)), func(e sql.Expr) bool { return sql.HasPart(e, match) })
	})
}

// sorted returns the expressions of ORDER BY.
func sorted(order []sql.Order) []sql.Expr {
	return lists.Map(order, func(o sql.Order) sql.Expr { return o.Expr })
}

func castTo(name string, e sql.Expr) sql.Expr {
	return &sql.Cast{Pos: e.Place(), X: e, To: sql.Type{Pos: e.Place(), Name: name}}
}
