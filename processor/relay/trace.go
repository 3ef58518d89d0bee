package relay

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// tracer passes the trace of a row on to the name that the row gets in the next stage; see plan.Identity. A nil tracer does nothing.
type tracer struct {
	input    int
	named    bool // the rows have names, which may end with traces
	begins   bool // the rows are those of a deduplication
	forgets  bool // that has a TTL
	matches  bool // the rows are those of a pattern
	byFirst  bool // each of its records may begin a match, so that alone identifies it
	branches bool // one trace may come by several inputs
	leads    bool // the next stage is the last

	trace      []byte // of the present row; empty if it has none
	plain      rows.Row
	key, spare []byte
}

func newTracer(from, to *plan.Stage, input int) *tracer {
	if to.Plan.Last().Identity == nil {
		return nil
	}
	within, begins := from.Identifies()
	looksUp := to.Join() != nil && to.Join().Kind == plan.Lookup
	return &tracer{input: input, named: from.Selection() != nil, begins: begins, forgets: within > 0,
		matches: from.TracesMatches(), byFirst: from.TracesMatches() && from.Over().Pattern.Independent(),
		branches: len(to.Inputs) > 1 && !looksUp, leads: to.Identity != nil}
}

// take finds the trace of a row, or of the item of its list with a rank. It returns the row as a job without an Identity has it, so
// that ties are broken alike in both. That is valid until the next call.
func (t *tracer) take(row *rows.Row, rank int) *rows.Row {
	if t == nil {
		return row
	}
	members, name, trace := row.Key, []byte(nil), []byte(nil)
	if t.named {
		members, name = record.Cut(row.Key)
		if name, trace = record.CutTrace(name); trace != nil {
			t.key = record.AppendName(append(t.key[:0], members...), name)
			t.plain = *row
			t.plain.Key, row = t.key, &t.plain
		}
	}
	switch {
	case t.begins && t.forgets:
		t.trace = record.AppendTrace(t.trace[:0], members, row.Time)
	case t.begins:
		t.trace = record.AppendTrace(t.trace[:0], members, 0)
	case t.matches && !(t.byFirst && trace != nil):
		_, first := record.Head(name)
		stretch := record.Stretch{First: first, Last: row.Time}
		if t.byFirst {
			stretch.Last = first
		}
		t.trace = record.AppendTraceOfMatch(t.trace[:0], members, stretch)
	case trace == nil && t.leads: // no other row is a version of this one
		t.spare = binary.AppendVarint(binary.AppendVarint(append(t.spare[:0], row.Key...), row.Start), row.End)
		t.trace = record.AppendTrace(t.trace[:0], t.spare, 0)
	default:
		t.trace = append(t.trace[:0], trace...)
	}
	if len(t.trace) > 0 && (t.branches || rank > 0) {
		t.trace, t.spare = record.AppendBranch(t.spare[:0], t.trace, t.input, rank), t.trace
	}
	return row
}

// lead begins a name of the last stage with the trace.
func (t *tracer) lead(name []byte) []byte {
	if t == nil || !t.leads {
		return name
	}
	return append(name, t.trace...)
}

// end ends a name of any other stage with the trace.
func (t *tracer) end(name []byte) []byte {
	if t == nil || t.leads {
		return name
	}
	return record.EndWithTrace(name, t.trace)
}
