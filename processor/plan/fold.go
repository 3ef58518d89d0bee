package plan

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/expr"
)

const (
	// FoldSlot is the length in ms of the slots in which events wait.
	FoldSlot = 1000
	// maxEvent bounds the bytes that a fold takes of one record.
	maxEvent = 256 << 10
)

// FoldWindow returns the window that cuts time into the slots in which events wait.
func FoldWindow() keyspace.Window { return keyspace.Window{Kind: keyspace.Tumbling, Size: FoldSlot} }

// Fold is the body that gives each key's events to a user's function in the order of their times, with a state and timers. Shards
// keep the events until then, in one set for each input (crdt.Event).
type Fold struct {
	Processor string
	Function  string
	Version   uint16
	Takes     []Column // of all inputs, each name once
	Gives     []Column
	// Every is the least time between two steps, by the clock. The rows don't depend on it.
	Every int64
	// ForgetAfter is the event time after a key's last event at which its state and timers are dropped, or Forever.
	ForgetAfter int64
	// Past is how far before its own time an event may set a timer. It is 0 in the first version, which also moves a timer that is
	// overdue to the time at which it fires.
	Past int64

	// Events says what is kept of each input's records, by input.
	Events []Event
}

// Event says what a fold keeps of a record of one input.
type Event struct {
	Input   int
	Takes   []Taken
	Columns []int // the index in Fold.Takes of each of Takes
}

// Call returns processor.function.
func (f *Fold) Call() string { return f.Processor + "." + f.Function }

// Pack evaluates what the fold takes of a record, and gives it as one text: the Values of a crdt.Event.
func (e *Event) Pack(record []crdt.Value) (crdt.Value, error) {
	b := make([]byte, 0, 64)
	for _, t := range e.Takes {
		v, err := t.Program.Eval(record)
		if err != nil {
			return v, err
		}
		if b = crdt.AppendValues(b, v); len(b) > maxEvent {
			return crdt.Null(), &expr.EvalError{Where: fmt.Sprintf("sources[%d].takes", e.Input), At: 1, Reason: fmt.Sprintf("more than %d bytes", maxEvent)}
		}
	}
	return crdt.Text(string(b)), nil
}

// Values fills row with an event's values, in the order of Takes. What its input does not take is null.
func (f *Fold) Values(e *crdt.Event, row []crdt.Value) error {
	var few [8]crdt.Value
	values, err := crdt.DecodeValues(few[:0], []byte(e.Values))
	if err != nil {
		return err
	}
	if input := int(e.Source.Input); input >= len(f.Events) || len(values) != len(f.Events[input].Columns) {
		return fmt.Errorf("%w: corrupt job state: a stored event of source number %d has %d values, which does not match the job's definition. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding, input, len(values))
	}
	clear(row)
	for i, column := range f.Events[e.Source.Input].Columns {
		row[column] = values[i]
	}
	return nil
}

// Columns implements Body: a row's number among its key's rows of that time, then Gives.
func (f *Fold) Columns() []RowColumn {
	columns := []RowColumn{{Name: "number", Type: RowInt}}
	for _, g := range f.Gives {
		columns = append(columns, RowColumn{Name: g.Name, Type: [...]RowType{Text: RowText, Integer: RowInt, Float: RowFloat, Boolean: RowBool}[g.Type]})
	}
	return columns
}

// Needs implements Body.
func (*Fold) Needs() Needs {
	return Needs{Shards: true, Time: true, Order: true, Prompt: true, Owner: true, Processor: true}
}

// eventSet is the column of a cell that holds an input's events. A set of texts is stored as that of a distinct count is.
const eventSet = crdt.OpDistinct

func (f *Fold) cells() Cells {
	return Cells{Window: FoldWindow(), Schema: &crdt.Schema{Ops: slices.Repeat([]crdt.Op{eventSet}, len(f.Events))}}
}

func (f *Fold) describe(d *description, s *Stage) {
	d.keyedInputs(s)
	for _, e := range f.Events {
		d.meaning(fmt.Sprintf("sources[%d].takes", e.Input), "%s", describeTakes(e.Takes))
	}
	d.inPlace("fold.every", "%d", f.Every)
	d.slots(slices.Repeat([]string{"takes"}, len(f.Events)), &Windows{Window: FoldWindow()})
	d.meaning("fold.call", "%s", f.Call())
	d.meaning("fold.version", "%d", f.Version)
	d.meaning("fold.gives", "%s", describeColumns(f.Gives))
	d.meaning("fold.forget_after", "%d", f.ForgetAfter)
}

// RefusalsOutlet names the outlet that tells side_outputs.invalid what a fold has refused.
const RefusalsOutlet = "side_outputs.invalid"

// FoldOutlets returns the names of all outlets of a job with a fold.
func (p *Plan) FoldOutlets() []string {
	if p.SideOutputs.Invalid == "" {
		return p.Emit.Outlets()
	}
	return append(p.Emit.Outlets(), RefusalsOutlet)
}

// Refusals returns a plan whose rows say what this one's fold has refused, and whose sink is side_outputs.invalid.
func (p *Plan) Refusals() *Plan {
	f := *p.Fold
	f.Gives = []Column{{Name: "source", Type: Text}, {Name: "offset", Type: Integer}, {Name: "timer", Type: Text}, {Name: "reason", Type: Text}}
	other := p.clone()
	other.First().Body = &f
	other.Emit = Emit{Sinks: []sinks.Sink{sinks.OfSideOutput(p.SideOutputs.Invalid)}}
	return New(*other)
}
