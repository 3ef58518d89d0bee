package pattern

import (
	"slices"
	"unsafe"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
)

// Rules say which rows match.
//
// The fields that an Expression reads are one for each of the Values, and then those of a row. So a Row leaves its first fields free.
type Rules struct {
	*Program
	Conditions []Condition // by variable
	Values     []Value
	Skip       Skip
	// Within is 0, or says that the first and the last row of a match are less than so many microseconds apart.
	Within int64
	// Shortest says that the match which ends first is chosen, whatever the quantifiers prefer.
	Shortest bool
}

// Expression computes a value from some fields.
type Expression func(fields []crdt.Value) (crdt.Value, error)

// Condition says which rows satisfy a variable. The Values that it reads take the row for one of that variable.
type Condition struct {
	Test  Expression // nil admits all rows
	Reads []int      // the Values that it needs
}

// AnyVariable is the variable of all rows of a match.
const AnyVariable = -1

// MaxOffset bounds the Offset and the Back of a Value.
const MaxOffset = 1000

// Value is something of the rows that a match has for a variable. Without such a row it is null, or the aggregate of no rows.
type Value struct {
	Variable int // may be AnyVariable
	// Op is crdt.OpFirst or crdt.OpLast to pick one row, whose value may be null. Any other aggregates all the rows.
	Op    crdt.Op
	Param aggregate.Param
	// Offset counts the variable's rows from its first or its last. Back then counts all rows back, also those before the match.
	Offset, Back int

	Of Expression // of a row; for an aggregate, as crdt.Check returns it
	// Result returns the Value, given what the Op gives, and whether one of its limits has cut that.
	Result func(v crdt.Value, cut bool) (crdt.Value, error)
}

// Picks reports whether the value is that of one row.
func (v *Value) Picks() bool { return v.Op == crdt.OpFirst || v.Op == crdt.OpLast }

// isLocal reports whether the value goes by the latest row alone, whatever variables the earlier ones have.
func (v *Value) isLocal() bool {
	return v.Variable == AnyVariable && v.Op == crdt.OpLast && v.Offset == 0
}

func (v *Value) takes(variable int) bool { return v.Variable == AnyVariable || v.Variable == variable }

// Skip says at which row the search goes on after a match.
type Skip struct {
	To       Target
	Variable int // for FirstOf and LastOf
}

// Target is the kind of a Skip. FirstOf and LastOf become PastLastRow if the variable has no row, and NextRow if theirs begins the match.
type Target uint8

// The targets.
const (
	PastLastRow Target = iota
	NextRow
	FirstOf
	LastOf
)

// Targets has the words for each Target, as they follow AFTER MATCH SKIP.
var Targets = [...]string{PastLastRow: "past last row", NextRow: "to next row", FirstOf: "to first", LastOf: "to last"}

// Independent reports whether a match is attempted from every row, so that none depends on earlier ones.
func (r *Rules) Independent() bool { return r.Skip.To == NextRow || r.most == 1 }

// SkipText returns the words after AFTER MATCH SKIP.
func (r *Rules) SkipText() string {
	if r.Skip.To == FirstOf || r.Skip.To == LastOf {
		return Targets[r.Skip.To] + " " + r.Variables[r.Skip.Variable]
	}
	return Targets[r.Skip.To]
}

// Span returns a number of milliseconds that no match lasts longer than, or 0 if there is none.
func (r *Rules) Span() int64 { return (r.Within + 999) / 1000 }

// LeastLookback returns how many milliseconds before a time a search must begin to be Certain then, if the rows allow that. It is 0 if
// it must begin at the first row.
func (r *Rules) LeastLookback() int64 {
	if r.Independent() {
		return r.Span()
	}
	return 2 * r.Span()
}

// Back returns how many rows before a match its Values may read.
func (r *Rules) Back() (rows int) {
	for i, v := range r.Values {
		if v.Variable != AnyVariable {
			rows = max(rows, v.Back-r.before[v.Variable])
			continue
		}
		within := 0 // the fewest rows of the match before the one that it picks
		if v.isLocal() {
			within = r.fewest - 1
		}
		for variable, c := range r.Conditions {
			if slices.Contains(c.Reads, i) {
				within = min(within, r.before[variable])
			}
		}
		rows = max(rows, v.Back-within)
	}
	return rows
}

// register has what a Value needs of the rows that an attempt has taken.
type register struct {
	rows   int        // how many of them are its variable's
	picked *link      // for OpFirst the row that it picks, and for OpLast the last ones, from the latest
	cell   *crdt.Cell // of an aggregate; nil before its first row
}

// link is an item of a list of rows or variables, which shares its earlier items with other lists.
type link struct {
	item    int64
	earlier *link
}

// latest returns a copy of the list's last n items, which it must have.
func (l *link) latest(n int) *link {
	if n == 0 {
		return nil
	}
	return &link{l.item, l.earlier.latest(n - 1)}
}

// sequence is the source of all values that are aggregated: their order is that of their rows.
var sequence = crdt.Source{Region: "pattern", Topic: "rows"}

// add takes one more row, given its number and its fields. It changes the cell.
func (g *register) add(v *Value, row int64, fields []crdt.Value) error {
	g.rows++
	switch {
	case v.Op == crdt.OpLast && v.Offset > 0:
		if g.rows%(v.Offset+1) == 0 {
			g.picked = g.picked.latest(v.Offset)
		}
		g.picked = &link{row, g.picked}
	case v.Op == crdt.OpLast, v.Op == crdt.OpFirst && g.rows == v.Offset+1:
		g.picked = &link{item: row}
	case !v.Picks():
		x, err := v.Of(fields)
		if err != nil || x.IsNull() {
			return err
		}
		if g.cell == nil {
			g.cell = v.newCell()
		}
		g.cell.Touch(0)
		g.cell.Add(0, x, crdt.Order{Source: &sequence, Offset: int64(g.rows)})
	}
	return nil
}

// size returns about how many bytes the register takes.
func (g *register) size() int {
	size := int(unsafe.Sizeof(*g))
	for l := g.picked; l != nil; l = l.earlier {
		size += int(unsafe.Sizeof(*l))
	}
	if g.cell != nil {
		size += g.cell.Size()
	}
	return size
}

func (v *Value) newCell() *crdt.Cell {
	return crdt.NewCell(&crdt.Schema{Ops: []crdt.Op{v.Op}, Params: []aggregate.Param{v.Param}})
}

// result returns the value. fieldsOf gives a row by its number, or nil if the partition begins later.
func (g *register) result(v *Value, fieldsOf func(row int64) []crdt.Value) (crdt.Value, error) {
	if !v.Picks() {
		cell := g.cell
		if cell == nil {
			cell = v.newCell()
		}
		return v.Result(cell.Result(0), cell.Cut(0) || cell.Overflowed(0))
	}
	if g.rows <= v.Offset {
		return crdt.Null(), nil
	}
	picked := g.picked
	for i := 0; v.Op == crdt.OpLast && i < v.Offset; i++ {
		picked = picked.earlier
	}
	return v.of(fieldsOf(picked.item - int64(v.Back)))
}

// of returns the value, given the fields of the row that it picks. They may be nil.
func (v *Value) of(fields []crdt.Value) (crdt.Value, error) {
	if fields == nil {
		return crdt.Null(), nil
	}
	x, err := v.Of(fields)
	if err != nil {
		return crdt.Null(), err
	}
	return v.Result(x, false)
}
