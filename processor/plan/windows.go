package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

// Windows is the body that aggregates the records of each key and window.
type Windows struct {
	Window     keyspace.Window
	Trigger    Trigger       // of a global window
	Lateness   int64         // allowed_lateness
	Aggregates []Aggregate   // of all inputs, in the order of the file; the columns of a cell
	Derived    []Derived     // in order; each may use the key's members, the aggregates, and those before it
	Having     *expr.Program // nil without; over the key's members, the aggregates and the derived values
	Show       []int         // the values of a row, as indexes into the aggregates and then the derived values; nil for all of them
	Clamps     []Clamp
	SQLNumbers bool // a sum of floats is a column of floats
	// Strict says that a row is withheld if a value or Having fails, since SQL has no result for it. Otherwise these are null and false.
	Strict bool
}

// Aggregate is one aggregate of a job: what a column of its cells holds.
type Aggregate struct {
	Name  string
	Input int // whose records it folds
	Op    crdt.Op
	Arg   *expr.Program // over the Input's Fields; nil for count()
	// By is what argmin, argmax, bottomn and topn rank their Arg by; else nil.
	By    *expr.Program
	Where *expr.Program // nil without; the aggregate takes only the records of which it is true
	Param aggregate.Param
}

// describe returns what the aggregate means.
func (a Aggregate) describe() string {
	s := fmt.Sprintf("%d %s(%s)", a.Op, a.Op, canon(a.Arg))
	if a.By != nil {
		s += " by " + canon(a.By)
	}
	if a.Param != 0 {
		s += fmt.Sprint(" with ", a.Param&^aggregate.Roomy) // Stored decides that
	}
	if a.Where != nil {
		s += " where " + canon(a.Where)
	}
	return s
}

// Derived is one derived value of a row.
type Derived struct {
	Name    string
	Program *expr.Program
}

// Trigger says when rows of a global window are sent. At most one of its fields is set; with none they are never sent. It changes no
// result, so it can change while a job runs.
type Trigger struct {
	Every int64  // ms of the sender's clock between two batches of the rows that have changed
	Count uint64 // a key's row is sent when its records pass a multiple of this
}

// Set reports whether the job has a trigger.
func (t Trigger) Set() bool { return t != Trigger{} }

// Shown returns those of all aggregates and derived values that Windows.Show names.
func Shown[T any](show []int, all []T) []T {
	if show == nil {
		return all
	}
	return lists.Map(show, func(i int) T { return all[i] })
}

// Columns implements Body: the aggregates, then the derived values, or those of them that Show names.
func (w *Windows) Columns() []RowColumn { return Shown(w.Show, w.AllColumns()) }

// AllColumns is Columns without Show.
func (w *Windows) AllColumns() []RowColumn {
	columns := lists.Map(w.Aggregates, func(a Aggregate) RowColumn { return AggregateColumn(a, w.SQLNumbers) })
	for _, d := range w.Derived {
		columns = append(columns, ColumnOf(d.Name, d.Program))
	}
	return columns
}

// Needs implements Body.
func (w *Windows) Needs() Needs {
	return Needs{Shards: true, Time: true, Order: w.Window.Kind != keyspace.Global, Prompt: w.Trigger.Set(), Queries: true}
}

// Schema returns what the cells hold.
func (w *Windows) Schema() *crdt.Schema {
	s := &crdt.Schema{Spans: w.Window.Kind == keyspace.Session, Ops: lists.Map(w.Aggregates, func(a Aggregate) crdt.Op { return a.Op })}
	if slices.ContainsFunc(w.Aggregates, func(a Aggregate) bool { return a.Param != 0 }) {
		s.Params = lists.Map(w.Aggregates, func(a Aggregate) aggregate.Param { return a.Param })
	}
	return s
}

func (w *Windows) cells() Cells { return Cells{w.Window, w.Lateness, w.Schema()} }

func (w *Windows) describe(d *description, s *Stage) {
	d.keyedInputs(s)
	for _, a := range w.Aggregates {
		d.meaning(fmt.Sprintf("sources[%d].aggregates.%s", a.Input, a.Name), "%s", a.describe())
	}
	d.slots(lists.Map(w.Aggregates, func(a Aggregate) string { return a.Name }), w)
}
