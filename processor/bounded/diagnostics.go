package bounded

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/file"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// LeftOut counts events that are missing from the rows for one reason. Filtered events don't count: the job asks for that.
type LeftOut struct {
	Outcome string `json:"outcome"` // late, implausible or invalid
	Events  uint64 `json:"events"`
	// Records is Events with a record counted once, however many sources read it. It is 0 for what a stage or a stateful UDF has left out.
	Records uint64 `json:"-"`
	// The place of the first one.
	File     string `json:"file"`
	Line     int64  `json:"line"` // 0 if the file's lines are not known
	LastLine int64  `json:"last_line"`
	Record   int64  `json:"record,omitempty"` // its number from 1, in a file without lines
	Reason   string `json:"reason"`           // of the first event, with its value
	Advice   string `json:"advice"`           // what would include these events; empty if nothing is known to
	// Stage is set if Events counts rows that a join or a later stage has left out. It names the stage for a message. Row is the first one's
	// key and window, and the Outcome is invalid or failed.
	Stage string `json:"stage,omitempty"`
	Row   string `json:"row,omitempty"`

	kind string // what their reasons have in common
}

// Place returns the file and lines of the first event.
func (l *LeftOut) Place() string {
	switch {
	case l.Stage != "":
		return l.Row
	case l.Record > 0:
		return fmt.Sprintf("%s record %d", l.File, l.Record)
	case l.Line == 0:
		return l.File
	case l.LastLine > l.Line:
		return fmt.Sprintf("%s lines %d to %d", l.File, l.Line, l.LastLine)
	}
	return fmt.Sprintf("%s line %d", l.File, l.Line)
}

// maxReasons bounds the reasons told apart in a file. Events with further reasons count with the last one.
const maxReasons = 20

// diagnostics records, for one source of a file, what is missing from the rows and what looks wrong in them.
type diagnostics struct {
	input      *plan.Input
	file       string
	left       []*LeftOut
	fieldStats *fieldstats.Stats
	counts     struct{ timed uint64 }
	latest     int64 // event time
	behind     int64 // how far the latest late event is behind the latest event before it
	mixed      []string
	doubts     []doubtCount
	nulled     bool     // see outcome.Decision
	last       struct { // what was left out last, and the index of its reason in left: consecutive events often share one
		outcome crdt.Outcome
		reason  string
		index   int
	}
}

func newDiagnostics(in *plan.Input, name string, fieldStats *fieldstats.Stats) *diagnostics {
	return &diagnostics{input: in, file: name, fieldStats: fieldStats, latest: crdt.MinTime, mixed: make([]string, in.Aggregates)}
}

// take records the decision about a record, and returns its reason if it is left out. It calls lines only when it reports the place.
func (a *diagnostics) take(rec *log.Record, v outcome.Decision, lines func() file.Lines) *LeftOut {
	if v.Time != crdt.MinTime {
		a.counts.timed++
		if v.Outcome == crdt.Late {
			a.behind = max(a.behind, a.latest-v.Time)
		} else if v.Outcome != crdt.Implausible && v.Reason != outcome.Ahead {
			a.latest = max(a.latest, v.Time)
		}
	}
	a.fieldStats.Sample(rec)
	if a.fieldStats.News {
		a.fieldStats.News = false
		a.noteMixed(lines())
	}
	if v.Outcome == crdt.Counted || v.Outcome == crdt.Filtered {
		if v.Reason != "" {
			a.doubt(rec, v.Reason, lines)
			a.nulled = a.nulled || v.Nulled
		}
		return nil
	}
	if l := &a.last; l.reason != "" && l.outcome == v.Outcome && l.reason == v.Reason {
		a.left[l.index].Events++
		return a.left[l.index]
	}
	kind := v.Outcome.String() + " " + kindOf(v.Reason)
	if e, ok := a.fieldStats.Cause.(*expr.EvalError); ok && v.Outcome == crdt.Invalid {
		kind += e.Place // places differ only in their numbers
	}
	i := slices.IndexFunc(a.left, func(l *LeftOut) bool { return l.kind == kind })
	if i < 0 && len(a.left) == maxReasons {
		i = maxReasons - 1
	}
	if i < 0 {
		at := lines()
		i = len(a.left)
		a.left = append(a.left, &LeftOut{Outcome: v.Outcome.String(), File: a.file, Line: at.First, LastLine: at.Last,
			Reason: v.Reason, Advice: a.advice(v, rec.Value), kind: kind})
		if at.First == 0 && a.input.Encoding != nil {
			a.left[i].Record = rec.Offset + 1
		}
	}
	a.left[i].Events++
	a.last.outcome, a.last.reason, a.last.index = v.Outcome, v.Reason, i
	return a.left[i]
}

// placed gives the error for a record that stops its partition the record's place in its file, and the reason. It returns other errors as they are.
func (a *diagnostics) placed(err error, lines file.Lines) error {
	h, ok := errors.AsType[*outcome.Halt](err)
	if !ok {
		return err
	}
	at := LeftOut{Line: lines.First, LastLine: lines.Last}
	if at.Line == 0 {
		at.Record = h.Offset + 1
	}
	return fmt.Errorf("%s: the job can't apply this record, and would stop here: %s", strings.TrimSpace(at.Place()), h.Reason)
}

// doubtCount counts the records that were taken with one doubt.
type doubtCount struct {
	why     string
	first   string // its place
	records int
}

func (a *diagnostics) doubt(rec *log.Record, why string, lines func() file.Lines) {
	if i := slices.IndexFunc(a.doubts, func(d doubtCount) bool { return d.why == why }); i >= 0 {
		a.doubts[i].records++
		return
	}
	if len(a.doubts) == maxReasons {
		return
	}
	at := LeftOut{File: a.file, Line: lines().First}
	if at.Line == 0 {
		at.Record = rec.Offset + 1
	}
	a.doubts = append(a.doubts, doubtCount{why, at.Place(), 1})
}

// noteMixed notes where a min or max first compares a text with numbers.
func (a *diagnostics) noteMixed(at file.Lines) {
	for i, m := range a.fieldStats.Mixed {
		if m.Texts && a.mixed[i] == "" {
			a.mixed[i] = fmt.Sprintf("%s line %d: %q", a.file, at.First, strict.Shorten(m.Text))
		}
	}
}

// kindOf returns the common part of similar reasons: everything but quoted values and numbers.
func kindOf(reason string) string {
	var b strings.Builder
	quoted := false
	for i := 0; i < len(reason); i++ {
		switch c := reason[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted || c >= '0' && c <= '9':
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}

// finish returns what was left out. Only at the end is it known what would include the late events.
func (a *diagnostics) finish() []*LeftOut {
	for _, l := range a.left {
		if l.Outcome == crdt.Late.String() {
			l.Reason = "the file is not in time order"
			l.Advice = "--any-order, or " + a.say("out_of_orderness: %s", strict.FormatDuration(roundUp(a.behind)))
		}
	}
	return a.left
}

// roundUp rounds a duration up to one that people would write.
func roundUp(ms int64) int64 {
	const second, minute, hour, day = 1000, 60_000, 3_600_000, 86_400_000
	unit := int64(second)
	for _, u := range []int64{minute, hour, day} {
		if ms > u {
			unit = u
		}
	}
	return (ms + unit - 1) / unit * unit
}

// warnings returns what looks wrong although the records were accepted.
func (a *diagnostics) warnings(known bool) []string {
	var out []string
	if unit := a.fieldStats.WrongUnit(); unit != "" {
		out = append(out, a.file+": "+unit)
	}
	for _, d := range a.doubts {
		if d.records > 1 {
			d.first += fmt.Sprintf(" and %d more", d.records-1)
		}
		out = append(out, d.first+": "+d.why)
	}
	for i, at := range a.mixed {
		if at != "" && a.fieldStats.Mixed[i].Numbers {
			out = append(out, a.fieldStats.MixedWarning()+": "+at)
		}
	}
	for _, c := range a.fieldStats.SchemaChanges() {
		out = append(out, c.What+c.Explain(fmt.Sprintf("%s record %d", a.file, c.First+1)))
	}
	if known {
		for _, s := range a.fieldStats.Absent() {
			out = append(out, s.What+s.Hint)
		}
	}
	return out
}

// shareFields lets a field count as found in all files of an input if it is in one.
func shareFields(all []*diagnostics) {
	found := make(map[int][]bool) // by input
	for _, a := range all {
		if found[a.input.Index] == nil {
			found[a.input.Index] = make([]bool, len(a.fieldStats.Fields))
		}
		for f, has := range a.fieldStats.Fields {
			found[a.input.Index][f] = found[a.input.Index][f] || has
		}
	}
	for _, a := range all {
		copy(a.fieldStats.Fields, found[a.input.Index])
	}
}

// merge combines what several files left out, by reason. Within an outcome, the reason with most events comes first.
func merge(all []*LeftOut) []LeftOut {
	var out []LeftOut
	for _, l := range all {
		i := slices.IndexFunc(out, func(o LeftOut) bool { return o.kind == l.kind })
		if i < 0 {
			out = append(out, *l)
			continue
		}
		out[i].Events += l.Events
		out[i].Records += l.Records
	}
	slices.SortStableFunc(out, func(a, b LeftOut) int { return cmp.Compare(b.Events, a.Events) })
	return out
}
