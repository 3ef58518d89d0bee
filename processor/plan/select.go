package plan

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/record"
)

// RowMember is the last member of the key of a Select's rows: a text that names the row's input alike in every generation.
const RowMember = "row"

// Select is the body that gives a row for each record, for each pair of a join, or for each row of a table. Stage.Key ends with
// RowMember, which no Input.Key has an expression for.
type Select struct {
	// Window cuts time into slots. It is hopping for an interval join, global for a table's rows, and for a stage's rows that of the input, unsliced.
	Window   keyspace.Window
	Trigger  Trigger // of a global window
	Lateness int64
	// Kept says by input what a slot keeps of a record, over the Input's Fields. Without a Join these are the row's values.
	Kept  [][]*expr.Program
	Join  *Join // nil without
	Gives []RowColumn
	// Expiry is nil, unless the clock deletes the records.
	Expiry *Expiry
}

// Join says which records of two inputs with equal keys make a pair.
type Join struct {
	Kind JoinKind
	Type JoinType
	// Low and High bound the second input's time minus the first's in an Interval join. Both are included.
	Low, High int64
	Table     int   // the input that a Lookup reads
	Over      *Over // nil, unless the stage has one input, whose records meet each other
	// Broadcast says that every shard has all versions of a Lookup's table. The last member of the key then only spreads the events. It is 0
	// in the table, and any value meets that.
	Broadcast bool

	// On and Values are over what is kept of the first input, followed by what is kept of the second. A missing side is all null.
	On     *expr.Program // nil without
	Values []*expr.Program
	Range  *Range // nil, or a further condition
}

// JoinKind says how the times of a pair relate.
type JoinKind uint8

// The kinds of joins.
const (
	InWindow JoinKind = iota + 1 // one tumbling or global window has both
	Interval
	Lookup // the table's row as of the record's time
)

// JoinType says what gives a row.
type JoinType uint8

// The types of joins.
const (
	Inner JoinType = iota // each pair
	Left                  // also each record of the first input without a partner
	Full                  // also those of the second
	Semi                  // only each record of the first input that has a partner
	Anti                  // only each that has none
)

// JoinTypes has the name of each JoinType.
var JoinTypes = []string{Inner: "inner", Left: "left", Full: "full", Semi: "semi", Anti: "anti"}

// Filters reports whether the rows are records of the first input, and never pairs.
func (t JoinType) Filters() bool { return t == Semi || t == Anti }

// Reach returns how long after its own time a record of an Interval join may get a partner, in ms. It is 0 for other joins and for nil.
func (j *Join) Reach() int64 {
	if j == nil || j.Kind != Interval {
		return 0
	}
	return max(j.High, 0) - min(j.Low, 0)
}

// Bundles reports whether small records of an input share slots (record.Bundle). They do in a join, unless repeats or versions have to meet
// in a slot.
// With a ttl they expire one by one. OVER finds a bundle's new records by their offsets, so it needs an input that OnlyGrows.
func (s *Stage) Bundles(input int) bool {
	in := &s.Inputs[input]
	oneByOne := s.TTL > 0 || (s.takesSteps() && (s.Over() != nil || s.Plan.Stored.UnbundledCuts))
	return s.Body.Needs().Pairs && in.Unique == nil && in.Distinct == nil && !in.Table && !in.Staged && !oneByOne
}

// OnlyGrows reports whether a join's records of an input never change or go, and have their offsets in their names, so that the points
// tell which it had. In a Consistent job they don't.
func (s *Stage) OnlyGrows(input int) bool { return s.Bundles(input) && !s.takesSteps() }

func (s *Stage) takesSteps() bool { return s.Plan != nil && s.Plan.Consistent }

// Broadcasts reports whether the stage is a lookup whose table lies on all shards.
func (s *Stage) Broadcasts() bool { return s.Join() != nil && s.Join().Broadcast }

// Columns implements Body.
func (b *Select) Columns() []RowColumn { return b.Gives }

// Needs implements Body.
func (b *Select) Needs() Needs {
	return Needs{Shards: true, Time: true, Order: b.Window.Kind != keyspace.Global, Prompt: b.Trigger.Set(), Queries: true, Pairs: b.Join != nil,
		Versions: b.Join != nil && b.Join.Kind == Lookup}
}

func (b *Select) cells() Cells {
	if b.Join != nil {
		return Cells{b.Window, b.Lateness, record.JoinSchema()}
	}
	return Cells{b.Window, b.Lateness, record.Schema(false)}
}

// Values returns the expressions of the row's values, in the order of Gives. In a union they are the first input's.
func (b *Select) Values() []*expr.Program {
	if b.Join != nil {
		return b.Join.Values
	}
	return b.Kept[0]
}

func (b *Select) describe(d *description, s *Stage) {
	d.keyedInputs(s)
	d.slots(nil, &Windows{Window: b.Window, Trigger: b.Trigger, Lateness: b.Lateness})
	for i, value := range b.Values() {
		d.meaning("select."+b.Gives[i].Name, "%s", canon(value))
	}
	for input := 1; b.Join == nil && input < len(b.Kept); input++ {
		d.meaning(fmt.Sprintf("sources[%d].select", input), "%q", lists.Map(b.Kept[input], canon))
	}
	d.meaning("the order of select", "%q", lists.Map(b.Gives, func(c RowColumn) string { return c.Name }))
	if e := b.Expiry; e != nil {
		d.meaning("expire", "%d %t %d", e.Column, e.Micros, e.After)
	}
	if j := b.Join; j != nil && j.Over != nil {
		j.Over.describe(d)
	} else if j != nil {
		d.meaning("join", "%d %d %d %d %d %q %q", j.Kind, j.Type, j.Low, j.High, j.Table, s.Inputs[0].As, s.Inputs[1].As)
		d.meaning("join.on", "%s", canon(j.On))
		j.Range.describe(d)
		if j.Broadcast {
			d.meaning("join.broadcast", "true")
		}
	}
}
