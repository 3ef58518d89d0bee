package inherit

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/decimal"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
)

// stored is what the old input has kept of one record.
type stored struct{ key, items []crdt.Value }

// item returns null for one that the record lacks.
func (s stored) item(i int) crdt.Value {
	if i >= len(s.items) {
		return crdt.Null()
	}
	return s.items[i]
}

// fact is the value of an expression that can be read from what is stored.
type fact struct {
	item  int // that has it, or NoItem
	value func(stored) crdt.Value
	// whole says that it can't be computed with: it was rounded, or was an untyped text that may have spelled a number.
	whole bool
}

func constant(v crdt.Value) fact {
	return fact{item: NoItem, value: func(stored) crdt.Value { return v }}
}

func itemFact(i int) fact {
	return fact{item: i, value: func(s stored) crdt.Value { return s.item(i) }}
}

// facts are by fingerprint.
type facts map[string]fact

// learn adds the fact of an old expression, and those of its members if it makes a row.
func (m *Match) learn(known facts, n *expr.Node, f fact) {
	f.whole = n.Texts != nil || n.UsesQuotient()
	if n.Op != expr.Row {
		known[m.widened(n)] = f
		return
	}
	for i, member := range n.Args {
		m.learn(known, member, fact{item: f.item, value: func(s stored) crdt.Value { return f.value(s).Item(int64(i)) }})
	}
}

// keyFacts returns what a slot's key tells.
func (m *Match) keyFacts() facts {
	known := facts{}
	for i, p := range m.old.Key {
		if n := expr.Tree(p); survivesAsKey(n) {
			m.learn(known, n, fact{item: NoItem, value: func(s stored) crdt.Value { return s.key[i] }})
		}
	}
	return known
}

// survivesAsKey reports whether a value can be restored from its canonical form, which does not say what kind of number it was.
func survivesAsKey(n *expr.Node) bool {
	return n.Type&expr.List == 0 && (n.Op == expr.Field || n.Type&expr.Number == 0 || n.Numbers != 0)
}

// storedFacts returns what a slot tells of each of its records.
func (m *Match) storedFacts() facts {
	known := m.keyFacts()
	if body := m.old.stage.Selection(); body != nil {
		for i, p := range body.Kept[m.old.index] {
			m.learn(known, expr.Tree(p), itemFact(i))
		}
	}
	for i, a := range m.old.aggregates() {
		if m.old.storesRecords() && m.old.storesArgument(a) {
			m.learn(known, expr.Tree(a.Arg), itemFact(i))
		}
	}
	return known
}

// storesArgument reports whether a deduplicated record has the argument of an aggregate as it was evaluated.
func (s side) storesArgument(a plan.Aggregate) bool {
	takes := a.Op.Spec().Takes
	if a.Arg == nil || a.Where != nil || takes.Ranks() {
		return false
	}
	n := expr.Tree(a.Arg)
	if takes == aggregate.Canonical {
		return survivesAsKey(n)
	}
	spelled := n.Texts != nil || (n.Type&expr.Text != 0 && s.Envelope != plan.NoEnvelope)
	return takes != aggregate.Number || !spelled
}

// recipe computes a value of the new input from what is stored.
type recipe struct {
	eval    func(stored) (crdt.Value, error)
	reads   []int    // items
	missing []string // the fields that it would need too. It gives null in place of what they are needed for
}

func nullRecipe(missing ...string) recipe {
	return recipe{missing: missing, eval: func(stored) (crdt.Value, error) { return crdt.Null(), nil }}
}

// derivation finds the facts that one expression of the new input is computed from.
type derivation struct {
	side
	known facts
	slots []*fact            // of the record that the expression is evaluated on: its fields, and then its given parts
	given map[*expr.Node]int // see expr.Given
}

// derive returns the recipe of one of the new input's expressions.
func (m *Match) derive(p *expr.Program, known facts) recipe {
	d := derivation{side: m.new, known: known, slots: make([]*fact, len(m.new.Fields)), given: map[*expr.Node]int{}}
	r := recipe{missing: d.result(expr.Tree(p))}
	program := expr.Given(p, d.given)
	if program == nil {
		return nullRecipe(lists.Map(expr.Tree(p).Fields(), func(f *expr.Node) string { return f.Name })...)
	}
	for _, f := range d.slots {
		if f != nil && f.item != NoItem {
			r.reads = append(r.reads, f.item)
		}
	}
	r.eval = func(s stored) (crdt.Value, error) {
		record := make([]crdt.Value, len(d.slots))
		for i, f := range d.slots {
			if f != nil {
				record[i] = f.value(s)
			}
		}
		return program.Eval(record)
	}
	return r
}

// result covers a value that is kept as it is, or each member of a row or a coalesce. It gives null for those that it can't, so a
// field's old name stands in for its new one.
func (d *derivation) result(n *expr.Node) (missing []string) {
	if f, ok := d.known[d.fingerprint(n)]; ok {
		d.give(n, f)
		return nil
	}
	if n.Op == expr.Row || n.Op == expr.Coalesce {
		return slices.Concat(lists.Map(n.Args, d.result)...)
	}
	if missing = d.operand(n); len(missing) > 0 {
		d.give(n, constant(crdt.Null()))
	}
	return missing
}

// operand covers a part that is computed with, and returns the fields that are missing for it.
func (d *derivation) operand(n *expr.Node) (missing []string) {
	if n.Op == expr.Field {
		timeSlot, timed := n.TimeSlot()
		if d.Process != nil || !d.field(n.Slot) || (timed && !d.field(timeSlot)) {
			return []string{strings.TrimPrefix(n.Name, plan.TimePrefix)}
		}
		return nil
	}
	if f, ok := d.known[d.fingerprint(n)]; ok && !f.whole && n.Op != expr.Literal {
		d.give(n, f)
		return nil
	}
	return slices.Concat(lists.Map(n.Args, d.operand)...)
}

func (d *derivation) field(slot int) bool {
	f, ok := d.known[plan.FieldReading(d.Input, d.Fields[slot])]
	if ok && !f.whole {
		d.slots[slot] = d.typed(&expr.Node{Op: expr.Field, Slot: slot}, f)
	}
	return d.slots[slot] != nil
}

func (d *derivation) give(n *expr.Node, f fact) {
	d.given[n] = len(d.slots)
	d.slots = append(d.slots, d.typed(n, f))
}

// typed returns a fact whose numbers are of the kind that a part of the input's expressions gives.
func (s side) typed(n *expr.Node, f fact) *fact {
	decimals, floats, scale := n.Numbers == expr.Decimals, n.Numbers == expr.Floats, n.Scale
	if n.Op == expr.Field && s.Process == nil {
		field := s.Fields[n.Slot]
		decimals, floats, scale = field.Type == plan.Decimal, field.Type == plan.Float, field.Scale
	}
	return &fact{item: f.item, value: func(record stored) crdt.Value {
		v := f.value(record)
		switch {
		case !isNumber(v):
		case floats:
			return crdt.Float(v.NearestFloat())
		case decimals:
			if padded, ok := decimal.Round(v, scale); ok {
				return padded
			}
		}
		return v
	}}
}

func isNumber(v crdt.Value) bool {
	return v.Kind() == crdt.KindInt || v.Kind() == crdt.KindFloat || v.Kind() == crdt.KindDecimal
}
