package rows

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Output makes the rows of a Scanner's present key and window, one at a time. To make one, put its values into Fields and its name after
// OpenKey into Row.Key, call Select, and if that succeeds, HandOn.
type Output struct {
	// Fields is what the select list and the conditions read: the values of a pair, or the results of OVER's frames and then their record.
	Fields []crdt.Value
	Row    Row
	Emit   func(*Row) error
	// Withdraws says that the rows are those of an earlier state. Their flaws were told when they were added.
	Withdraws bool
	// TellsDue says that a row needs its Due. That lies Margin after the time of the last record that it waits for.
	TellsDue bool
	Margin   int64

	in      *Scanner
	body    *plan.Select
	columns []plan.RowColumn // of the key
	texts   textBlocks
}

// NewOutput returns the Output of a Scanner, with a number of Fields.
func NewOutput(in *Scanner, fields int) Output {
	timing := timingOf(in.stage)
	out := Output{Fields: make([]crdt.Value, fields), TellsDue: timing.tellsDue, Margin: timing.margin, in: in, body: in.body, columns: in.stage.KeyColumns()}
	out.Row = Row{KeyValues: make([]crdt.Value, len(in.stage.Key)), Values: make([]crdt.Value, len(in.body.Join.Values)), Revision: 1}
	if in.stage.TellsEvents {
		out.Row.Events = make([]Event, 1)
	}
	return out
}

// BeginKey must precede the scans and the rows of the Scanner's present key. It decodes the key into the row, and reports whether it has a null.
func (out *Output) BeginKey() (null bool) {
	out.in.visit++
	members, rest := out.Row.KeyValues[:len(out.Row.KeyValues)-1], out.in.Key
	for i := range members {
		var err error
		members[i], rest, err = crdt.CutKey(rest)
		out.in.Fail(err)
		null = null || members[i].IsNull()
	}
	plan.Fit(members, out.columns)
	return null
}

// OpenKey returns the row's key up to its name.
func (out *Output) OpenKey() []byte { return record.Open(append(out.Row.Key[:0], out.in.Key...)) }

// Select gives the row the values of the select list, and reports whether that has worked.
func (out *Output) Select() bool {
	if out.in.Err != nil {
		return false
	}
	row := &out.Row
	for i, p := range out.body.Join.Values {
		v, err := p.Eval(out.Fields)
		if err != nil {
			out.LeaveOut(fmt.Errorf("select.%s: %w", out.body.Gives[i].Name, err))
			return false
		}
		if v != row.Values[i] { // the pairs of one record share the copies of its texts
			row.Values[i] = out.texts.own(v)
		}
	}
	plan.Fit(row.Values, out.body.Gives)
	return true
}

// HandOn completes the row, whose key ends with its name, and emits it with a Time.
func (out *Output) HandOn(time int64) {
	row, in := &out.Row, out.in
	if in.Err != nil { // a read for the row's Due may have failed since Select
		return
	}
	row.KeyValues[len(row.KeyValues)-1] = record.Text(out.texts.keep(row.Key[len(in.Key)+1:]))
	row.Key, row.Start, row.End, row.Time = record.Close(row.Key), in.Start, in.End, time
	in.Err = out.Emit(row)
}

// LeaveOut tells of rows that can't be made. If a limit is the cause, or if it WithholdsFailed, they are withheld.
func (out *Output) LeaveOut(why error) {
	in := out.in
	if in.Err != nil || out.Withdraws {
		return
	}
	if limit, exceeds := LimitOf(why); exceeds {
		in.Span.Withhold(Withheld{Key: in.Key, End: in.End, Limit: limit, Why: why})
	} else if out.WithholdsFailed() {
		in.Span.Withhold(Withheld{Key: in.Key, End: in.End, Limit: FailedExpression, Why: why})
	} else if in.Span.LeftOut != nil {
		in.Span.LeftOut(in.Key, in.End, why)
	}
}

// WithholdsFailed reports whether a row for which an expression fails is withheld. One that is made of an event is skipped, like an
// invalid event, since no later record can mend it.
func (out *Output) WithholdsFailed() bool {
	stage := out.in.stage
	for input := range stage.Inputs {
		if !stage.LikeTable(input) {
			return false
		}
	}
	return stage.Plan.SQLNulls && !out.in.Span.Lenient
}

// Keep returns a copy of some bytes that outlives their page.
func (out *Output) Keep(part []byte) []byte { return out.texts.keep(part) }

// Own is Keep for a value.
func (out *Output) Own(v crdt.Value) crdt.Value { return out.texts.own(v) }
