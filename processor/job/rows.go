package job

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

type (
	// Row is one result of a job. It belongs to its producer and is valid until the next one: Clone it to keep it.
	Row = rows.Row
	// Span says which rows are wanted.
	Span = rows.Span
	// Stream is an ordered walk over slots: by time, key, class. keyspace.Iter is one.
	Stream = rows.Stream
)

// ErrOrder reports a stream that is not in slot order.
var ErrOrder = rows.ErrOrder

// Everything is the Span of all rows that having lets through, with nothing expired.
func Everything() Span { return rows.Everything() }

// MergeStreams returns one stream in slot order over several. It keeps the streams and closes none of them.
func MergeStreams(streams ...Stream) Stream { return rows.MergeStreams(streams...) }

// prepareRows works out once what making and writing each row needs.
func (j *Job) prepareRows() {
	stage := plan.NewStage(*j.stage())
	j.keys = stage.Keys()
	j.json = *rows.NewJSON(stage)
	j.columns = stage.AllColumns()
}

// Maker returns what makes this stage's rows, for Watershed's own packages.
func (j *Job) Maker() *rows.Maker {
	if j.Window.Kind == keyspace.Global && slices.ContainsFunc(j.Stages(), (*Job).readsByEventTime) { // only the plan knows which rows have times
		return rows.NewMaker(j.Stage())
	}
	if slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return in.Patches }) {
		return rows.NewMaker(j.Stage())
	}
	return &rows.Maker{Windows: *j.windows(), Inputs: j.Inputs, Slots: j.keys, Keys: len(j.KeyNames), Columns: j.columns,
		TellsEvents: j.tellsEvents, Total: j.total}
}

// SlotTimes returns the least and greatest slot time that a walk for s must cover; from > to if there is nothing to see.
func (j *Job) SlotTimes(s Span) (from, to int64) { return rows.SlotTimes(j.Window, s) }

// EndTimes returns the least and greatest slot time of the last cells of the sessions in s; from > to if there are none.
func (j *Job) EndTimes(s Span) (from, to int64) { return rows.EndTimes(j.Window, s) }

// Rows walks s, which must cover SlotTimes, and calls emit for every row of span, by window end, window start, key. emit must not
// keep the row. An error of emit ends the walk and is returned as it is. The rows of a fold are not made from cells.
func (j *Job) Rows(span Span, s Stream, emit func(*Row) error) error {
	return j.Maker().Rows(span, s, emit)
}

// Sessions is Rows for a session window, where the walk covers only EndTimes. It looks up the other cells.
func (j *Job) Sessions(span Span, s Stream, lookup keyspace.Lookup, emit func(*Row) error) error {
	return j.Maker().Sessions(span, s, lookup, emit)
}

// SessionOver calls emit with the row that now contains the key's session that once ended at end, wherever it ends now. The
// bounds of span are ignored.
func (j *Job) SessionOver(key []byte, end int64, span Span, lookup keyspace.Lookup, emit func(*Row) error) error {
	return j.Maker().SessionOver(key, end, span, lookup, emit)
}

// Fires reports whether a key's row of a global window is to be sent, or retracted, because a cell is added to its stored ones.
func (j *Job) Fires(slot crdt.Slot, added []byte, lookup keyspace.Lookup) (bool, error) {
	return j.Maker().Fires(slot, added, lookup, nil)
}

// AppendRow appends r as one JSON object: its window, key, aggregates and derived values, and where asked for, its
// revision and whether it is complete.
func (j *Job) AppendRow(b []byte, r *Row, revision bool) []byte {
	return j.json.AppendRow(b, r, revision)
}

// AppendRetraction appends the JSON object that takes back a row: its window, key, and the revision that caused it.
func (j *Job) AppendRetraction(b []byte, r *Row) []byte { return j.json.AppendRetraction(b, r) }

// AppendSent appends r as sinks get it: with its revision, and as a retraction if it is Hidden.
func (j *Job) AppendSent(b []byte, r *Row) []byte { return j.json.AppendSent(b, r) }

// AppendKey appends a row's key as a JSON object: its members in declared order.
func (j *Job) AppendKey(b []byte, key []crdt.Value) []byte { return j.json.AppendKey(b, key) }

// Printer is AppendSent for many rows in turn: it formats the bounds once for the rows of a window.
type Printer struct {
	Job     *Job
	printer rows.Printer
}

// Append appends the JSON of r and of its key to b, and returns the new b and those two parts of it. They may overlap.
func (p *Printer) Append(b []byte, r *Row) (_, row, key []byte) {
	return p.printer.Append(&p.Job.json, b, r)
}

// DecodeKey returns the values of an encoded key, in the order of KeyNames. It may be that of a slot which keeps a record. It fails with
// crdt.ErrKey.
func (j *Job) DecodeKey(key []byte) ([]crdt.Value, error) {
	return j.keys.Decode(key, len(j.KeyNames), j.columns)
}

// rowMembers are the members that a row has besides its values.
var rowMembers = []string{"window_start", "window_end", "key", "revision", "complete", "retracted"}

// valueNames returns the names of a row's values: the aggregates, then the derived values, or those of them that it shows.
func (j *Job) valueNames() []string {
	if j.selects != nil {
		return lists.Map(j.selects.Gives, func(c plan.RowColumn) string { return c.Name })
	}
	all := append(lists.Map(j.Aggregates, func(a plan.Aggregate) string { return a.Name }), lists.Map(j.Derived, func(d plan.Derived) string { return d.Name })...)
	return plan.Shown(j.show, all)
}
