package logical

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// Over adds to each row the results of window functions that have one PARTITION BY and one ORDER BY.
type Over struct {
	sql.Pos
	Input     Node
	Partition []sql.Expr
	Order     []sql.Order // never empty
	Functions []*Function
}

// Function is a window function, as an aggregate of a frame.
type Function struct {
	*Column
	Frame
	Aggregate *sql.Call
	Called    string // the function that the query has written
	// KeepsNull says that first or last gives its row's value, also if that is null.
	KeepsNull bool
}

// Frame has the bounds of ROWS, or those of RANGE. Before the current row they are negative.
type Frame struct {
	From, To  int64
	Unbounded bool // it has all earlier rows
	Whole     bool // it has all rows of the partition
	Range     bool
	ByNumber  bool // the RANGE is not in milliseconds
	// Rank is the function that takes the place of the aggregate: rank or dense_rank. It is "" for others.
	Rank string
}

// HasOffset reports whether a bound is a distance from the current row.
func (f Frame) HasOffset() bool { return f.From != 0 || f.To != 0 }

// Measures reports whether the frame depends on more than the order of rows.
func (f Frame) Measures() bool { return f.Range && (!f.Unbounded || f.To != 0) }

// Columns implements Node.
func (o *Over) Columns() []*Column {
	return slices.Concat(o.Input.Columns(), lists.Map(o.Functions, func(f *Function) *Column { return f.Column }))
}

// Exprs implements Node.
func (o *Over) Exprs() []sql.Expr { return slices.Concat(o.Partition, sortedBy(o.Order)) }

func (o *Over) inputs() []*Node { return []*Node{&o.Input} }

func (o *Over) sources(note func(*Column, sql.Expr)) {
	for _, f := range o.Functions {
		note(f.Column, f.Aggregate)
	}
}

// Forgets reports whether all frames reach back by a time, so that older rows need not be kept.
func (o *Over) Forgets() bool {
	return lists.All(o.Functions, func(f *Function) bool { return f.Range && !f.Unbounded })
}

// Sorts reports whether a node can't go by the event time of its rows. It then keeps all of them in its order, and its rows are updating.
func (d *Deriver) Sorts(o *Over) bool { return o.sortsAnyway() || !o.followsTime(d.Of(o.Input)) }

// sortsAnyway reports whether the node sorts whatever time its rows have.
func (o *Over) sortsAnyway() bool {
	looksFar := func(f *Function) bool { return f.Rank != "" || f.Whole || f.ByNumber || (f.Range && f.To > 0) }
	// Among the rows of one millisecond, a descending order needs a value that can be reversed.
	isStuck := func(by sql.Order) bool {
		c := ColumnOf(by.Expr)
		if c == nil || !by.Descending {
			return false
		}
		_, ok := scalar.Reversed(scalar.SortKey(scalar.Field(c.Type, "x")))
		return !ok
	}
	return o.Order[0].Descending || slices.ContainsFunc(o.Functions, looksFar) || slices.ContainsFunc(o.Order[1:], isStuck)
}

// followsTime reports whether the node's order is that of the event time of some rows.
func (o *Over) followsTime(p *Properties) bool {
	if slices.ContainsFunc(o.Functions, (*Function).Measures) {
		return p.Fact(o.Order[0].Expr).rises == risesEvenly
	}
	return p.Fact(o.Order[0].Expr).rises != risesNot
}

func (o *Over) need(*Deriver) need {
	return need{input: o.Input, time: o.Order[0].Expr, level: preferred, met: func(p *Properties) bool { return !o.sortsAnyway() && o.followsTime(p) }}
}

func (o *Over) derive(d *Deriver) *Properties {
	p := d.read(o.Input)
	p.leaveWindows()
	p.stored()
	p.Waits, p.Global = true, !o.Forgets() || d.Sorts(o)
	if d.Sorts(o) {
		p.keepTimes(none)
		p.Updating = true
	}
	p.updateAll(func(f *Fact) { // another such node can follow in the same order, whether or not the rows keep their time
		f.Timed = f.IsEventTime() && (o.Forgets() || d.KeepsEventTime)
	})
	for _, f := range o.Functions {
		p.facts[f.Column] = Fact{NotNull: f.Aggregate.Name == "count"}
	}
	return p
}

func (o *Over) describe(d *Deriver) string {
	functions := lists.Map(o.Functions, func(f *Function) string { return f.describe() + " AS " + f.Column.String() })
	text := "Over " + strings.Join(functions, ", ") + clause("PARTITION BY", o.Partition...) + orderBy(o.Order)
	if d.Sorts(o) {
		text += ", which sorts all rows"
	}
	return text
}

func (f *Function) describe() string {
	unit, from, to := "ROWS", strconv.FormatInt(f.From, 10), strconv.FormatInt(f.To, 10)
	switch {
	case f.Rank != "":
		return f.Rank + "()"
	case f.Whole:
		to = "unbounded"
	case f.ByNumber:
		unit = "RANGE"
	case f.Range:
		unit, from, to = "RANGE", strict.FormatDuration(f.From), strict.FormatDuration(f.To)
	}
	if f.Unbounded {
		from = "unbounded"
	}
	return fmt.Sprintf("%s %s [%s, %s]", format(f.Aggregate), unit, from, to)
}
