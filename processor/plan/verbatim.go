package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/expr"
)

// A sink gets a row only if it differs from the one that the sink has. Computing that one again costs as much as the new one. But most
// updates change a value that the row shows as it is, and that alone proves a difference.

// Verbatim is a value that the rows of a stage show as it is, provided that the conversions on its way leave it alone.
type Verbatim struct {
	Place int       // among the values that the row is made of
	kind  crdt.Kind // that those conversions give, or crdt.KindNull without any
	scale int       // of a decimal
}

// Differs reports whether two such values are certain to give different rows.
func (v Verbatim) Differs(a, b crdt.Value) bool {
	return v.keeps(a) && v.keeps(b) && a.Kind() == b.Kind() && crdt.Compare(a, b) != 0
}

func (v Verbatim) keeps(value crdt.Value) bool {
	switch kind := value.Kind(); {
	case v.kind == crdt.KindNull:
		return kind == crdt.KindInt || kind == crdt.KindText || kind == crdt.KindBool
	case kind == crdt.KindDecimal:
		return kind == v.kind && value.Scale() == v.scale
	default:
		return kind == v.kind
	}
}

// conversionKinds has the functions that return a value of their own kind unchanged.
var conversionKinds = map[string]crdt.Kind{"int": crdt.KindInt, "float": crdt.KindFloat, "string": crdt.KindText, "decimal": crdt.KindDecimal}

// operandOf returns an expression without its conversions, and notes those. It returns nil if they differ.
func (v *Verbatim) operandOf(n *expr.Node) *expr.Node {
	for ; n.Op == expr.Call; n = n.Args[0] {
		next := Verbatim{kind: conversionKinds[n.Name]}
		if next.kind == crdt.KindDecimal && len(n.Args) == 2 && n.Args[1].Value.Kind() == crdt.KindInt {
			next.scale = int(n.Args[1].Value.Int())
		} else if len(n.Args) != 1 || next.kind == crdt.KindDecimal {
			return nil
		}
		if next.kind == crdt.KindNull || (v.kind != crdt.KindNull && (v.kind != next.kind || v.scale != next.scale)) {
			return nil
		}
		v.kind, v.scale = next.kind, next.scale
	}
	return n
}

// follow moves the place to the field that an expression passes on, and reports whether it does.
func (v *Verbatim) follow(n *expr.Node) bool {
	if n = v.operandOf(n); n == nil || n.Op != expr.Field {
		return false
	}
	v.Place = n.Slot
	return true
}

// shownAggregate is an aggregate, or an item of its result, that the rows of a stage show.
type shownAggregate struct {
	Verbatim
	item int // -1 for the whole result
}

func (s *Stage) shownAggregates() (shown []shownAggregate) {
	body := s.Aggregation()
	for i := range len(body.Aggregates) + len(body.Derived) {
		if body.Show != nil && !slices.Contains(body.Show, i) {
			continue
		}
		a := shownAggregate{Verbatim{Place: i}, -1}
		if derived := i - len(body.Aggregates); derived >= 0 {
			n := a.operandOf(expr.Tree(body.Derived[derived].Program))
			if n != nil && n.Op == expr.Index && n.Args[1].Value.Kind() == crdt.KindInt {
				n, a.item = n.Args[0], int(n.Args[1].Value.Int())
			}
			if n == nil || n.Op != expr.Field {
				continue
			}
			a.Place = n.Slot - len(s.Key)
		}
		if 0 <= a.Place && a.Place < len(body.Aggregates) {
			shown = append(shown, a)
		}
	}
	return shown
}

// VerbatimAggregates returns the aggregates whose results the stage's rows show as they are, if those are integers. They are ascending.
func (s *Stage) VerbatimAggregates() (columns []int) {
	if s.Selection() != nil {
		return nil
	}
	for _, a := range s.shownAggregates() {
		if a.item < 0 && a.keeps(crdt.Int(0)) {
			columns = append(columns, a.Place)
		}
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

// VerbatimOfDriver returns the values of a driving row that a virtual last stage shows. It returns nil for any other stage.
func (s *Stage) VerbatimOfDriver() (values []Verbatim) {
	if s.Virtual == nil || s.Join() != nil {
		return nil
	}
	for _, a := range s.shownAggregates() {
		arg := expr.Tree(s.Aggregation().Aggregates[a.Place].Arg)
		if a.item >= 0 && (arg.Op != expr.Row || a.item >= len(arg.Args)) {
			continue
		}
		if a.item >= 0 {
			arg = arg.Args[a.item]
		}
		if a.follow(arg) && a.followToDriver(s, 0) {
			values = append(values, a.Verbatim)
		}
	}
	return values
}

// followToDriver moves the place from a field of a virtual stage's driving input to the driver's value that it is, if there is one.
func (v *Verbatim) followToDriver(s *Stage, input int) bool {
	from := s.feederOf(input)
	v.Place = slices.Index(lists.Map(from.Body.Columns(), func(c RowColumn) string { return c.Name }), s.Inputs[input].Fields[v.Place].Name)
	l := from.KeyLookup()
	if v.Place < 0 || l == nil {
		return v.Place >= 0
	}
	body := from.Selection()
	if !v.follow(expr.Tree(body.Join.Values[v.Place])) {
		return false
	}
	kept, place := body.Kept[l.Driving], v.Place-l.Driving*len(body.Kept[0])
	return 0 <= place && place < len(kept) && v.follow(expr.Tree(kept[place])) && v.followToDriver(from, l.Driving)
}
