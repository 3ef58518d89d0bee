package fieldstats

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// SchemaChange says that a source's records no longer have a field as the job reads it.
type SchemaChange struct {
	What        string // the same for all sources of an input
	Hint        string // continues What; it may quote a record
	First, Last int64  // the offsets of the affected records
	Ongoing     bool   // the latest record is one of them
}

// fault is what is wrong with a field of one record. It continues the field's name.
type fault string

const (
	absent   fault = "has disappeared from the records"
	dropped  fault = "is missing from the writer's schema"
	mistyped fault = "no longer has a type that fits the job"
)

// drift notices when a producer changes the fields of a source. It decides no outcome, so it may know only some of the records.
//
// A writer's schema proves a change with one record. Otherwise a run of faulty records has to be unlikely, given the earlier ones.
type drift struct {
	fields  []fieldHistory // by view.WatchedFields
	invalid history        // of whole records
	records uint64
	next    int64 // offset; a task that resumes reads records again
	names   []string
	curious bool // the names in the last record are wanted
	last    *view.Writer
	writers []*view.Writer // in the order in which they came
}

// history is what the records so far have had in place of a field.
type history struct {
	good, bad uint64 // records before the present run, from the first good one on
	began     int64  // the offset of that one
	lead      uint64 // faulty ones before that
	longest   uint64 // of the runs among bad
	run       uint64 // faulty records since the last good one
	since     int64  // the offset of the first of them
	clue      string // what else speaks for a change
	proved    SchemaChange
}

type fieldHistory struct {
	view.WatchedField
	history
	fault fault        // of the run
	had   *view.Writer // the last one with the field
	kind  string       // its view.WrittenField.kind
}

const (
	// A run counts if it is this many times as long as any before it.
	runFactor = 4
	// The names in so many records are looked at: the first of a source, and those of a run that begins to count.
	namedRecords = 16
	// A field that has appeared within a source counts as added, and not as optional, after so many records.
	settledAfter = 1000
)

func (h *history) pass(offset int64) {
	if h.good == 0 {
		h.began = offset
	}
	switch {
	case h.run == 0:
	case h.good == 0:
		h.lead, h.run, h.clue = h.run, 0, ""
	default:
		h.bad, h.longest, h.run, h.clue = h.bad+h.run, max(h.longest, h.run), 0, ""
	}
	h.good++
}

func (h *history) fail(offset int64) {
	if h.run == 0 {
		h.since = offset
	}
	h.run++
}

func (h *history) prove(offset int64, what, hint string) {
	if h.proved.What != what {
		h.proved = SchemaChange{What: what, Hint: hint, First: offset}
	}
	h.proved.Last = offset
}

// unlikely reports whether the run speaks for a change. Without other evidence, only that of a field which nearly all records had does.
func (h *history) unlikely(evidence bool) bool {
	bad, longest := h.bad, h.longest
	if h.good < settledAfter {
		bad, longest = bad+h.lead, max(longest, h.lead)
	}
	least, atMost := uint64(20), 1e-6
	if evidence {
		least, atMost = 3, 0.02
	}
	if min(h.good, h.run) < least || h.run <= runFactor*longest || (!evidence && bad > h.good/100) {
		return false
	}
	// The chance of the run, by Laplace's rule of succession.
	chance, fewer, more := 1.0, min(h.run, h.good+1), max(h.run, h.good+1)
	for i := uint64(1); i <= fewer && chance >= atMost; i++ {
		chance *= float64(bad+i) / float64(bad+more+i)
	}
	return chance < atMost
}

// watch notes the fields of a record.
func (s *Stats) watch(offset int64, l *evaluator.Result) {
	d := &s.drift
	d.curious = false
	invalid := l.Decision.Outcome == crdt.Invalid
	if offset < d.next || (!invalid && (l.States == nil || l.Deletes)) {
		return
	}
	d.next = offset + 1
	if invalid {
		d.noteInvalid(offset, l)
	} else {
		d.invalid.pass(offset)
	}
	if l.States == nil || l.Deletes {
		return
	}
	d.records++
	if l.Writer != nil {
		s.succeed(l)
		s.watchWritten(offset, l)
		return
	}
	d.curious = d.records <= namedRecords
	for i := range d.fields {
		switch h := &d.fields[i]; {
		case l.States[h.Field] == decode.Present, h.Member != nil:
			h.pass(offset)
		case l.Misfits(h.Field):
			h.fault = mistyped
			h.fail(offset)
		case l.States[h.Field] != decode.Absent:
			h.pass(offset)
		case !s.input.Fields[h.Field].Item || l.Made != nil: // else it may have no elements
			h.fault = absent
			h.fail(offset)
			d.curious = d.curious || (h.good > 0 && h.run > runFactor*h.longest && h.run <= runFactor*h.longest+namedRecords)
		}
	}
}

const unreadable = "can no longer be read"

func (d *drift) noteInvalid(offset int64, l *evaluator.Result) {
	d.invalid.fail(offset)
	d.invalid.clue = l.Decision.Reason[:min(len(l.Decision.Reason), outcome.MaxReason)]
	if _, ok := errors.AsType[decode.SchemaError](l.Cause); ok {
		d.invalid.prove(offset, unreadable, d.invalid.clue)
	}
}

// watchWritten is watch for a record with a schema.
func (s *Stats) watchWritten(offset int64, l *evaluator.Result) {
	d, w := &s.drift, l.Writer
	if w != d.last && d.ageOf(w) < 0 {
		d.writers = appendBounded(d.writers, w)
	}
	d.last = w
	for i := range d.fields {
		switch h := &d.fields[i]; {
		case w.Lacks(i, l.States):
			h.fault = dropped
			if h.fail(offset); s.provesDrop(h, w) {
				h.prove(offset, string(dropped), "")
			}
		case h.Member == nil && l.Misfits(h.Field):
			h.fault = mistyped
			h.fail(offset)
			h.prove(offset, string(mistyped), "")
		case h.had == w:
			h.pass(offset)
		default:
			// A declared type either takes a value or not. Without one, expressions may just find it unequal, or null.
			kind, declared := w.Fields[i].Kind, h.Member == nil && s.input.Fields[h.Field].Type != plan.Untyped
			if !declared && !w.Defaults && h.kind != "" && kind != "" && kind != h.kind && h.had.Name == w.Name {
				h.prove(offset, "has changed its type", fmt.Sprintf("it was %s, and is %s", h.kind, kind))
			}
			h.had, h.kind = w, kind
			h.pass(offset)
		}
	}
}

func (d *drift) ageOf(w *view.Writer) int {
	return slices.IndexFunc(d.writers, func(o *view.Writer) bool { return o.ID == w.ID })
}

// provesDrop reports whether a schema without a field shows that the field is gone. It does not if the field is yet to be added. A topic
// of events may also have several types of records, and producers that still write an older schema.
func (s *Stats) provesDrop(h *fieldHistory, w *view.Writer) bool {
	d, oneProducer := &s.drift, s.input.Envelope != plan.NoEnvelope
	if h.had == nil { // it may have gone before the first record that the Stats has seen
		return !s.Whole && h.Member == nil && (oneProducer || (h.run >= namedRecords && len(d.writers) == 1))
	}
	return oneProducer || (h.had.Name == w.Name && d.ageOf(w) > d.ageOf(h.had))
}

// learn takes the names in the last record. One that is new may be what an absent field is called now.
func (d *drift) learn(names []string) {
	for _, name := range names {
		if len(d.names) == maxSampleNames || slices.Contains(d.names, name) {
			continue
		}
		d.names = append(slices.Clip(d.names), name) // copies share the earlier ones
		read := slices.ContainsFunc(d.fields, func(h fieldHistory) bool { return h.Name == name })
		for i := range d.fields {
			if h := &d.fields[i]; h.run > 0 && h.clue == "" && !read {
				h.clue = fmt.Sprintf("they have %q now", name)
			}
		}
	}
}

// change returns what is proved, or else what the run speaks for. Its What lacks the subject, and is empty if there is neither.
func (d *drift) change(h *history, what string, evidence bool) SchemaChange {
	c := h.proved
	c.Ongoing = c.What != "" && h.run > 0 && c.Last >= h.since
	if !c.Ongoing && h.unlikely(evidence) {
		return SchemaChange{what, h.clue, h.since, d.next - 1, true}
	}
	return c
}

// isSucceeded reports whether the job follows a field that has disappeared at an offset under a new name.
func (s *Stats) isSucceeded(h *fieldHistory, at int64) bool {
	return h.fault != mistyped && slices.ContainsFunc(s.drift.fields, func(o fieldHistory) bool {
		return o.Name != h.Name && o.good > 0 && (h.good == 0 || o.began >= at) && plan.AreAlternatives(s.input, h.Field, o.Field)
	})
}

// SchemaChanges returns those that go on, and those that a writer's schema has ever proved.
func (s *Stats) SchemaChanges() (all []SchemaChange) {
	d := &s.drift
	for i := range d.fields {
		h := &d.fields[i]
		c := d.change(&h.history, string(h.fault), h.clue != "" || h.fault == mistyped)
		if c.What == "" || s.isSucceeded(h, c.First) {
			continue
		}
		if c.What == string(dropped) && s.input.Patches && h.Member == nil {
			c.Hint = "rows keep their last value of it, and new rows have none"
		}
		c.What = fmt.Sprintf("the field %s of %s %s", h.Name, s.input.Topic, c.What)
		if !slices.ContainsFunc(all, func(o SchemaChange) bool { return o.What == c.What }) { // it may be read plainly and from its digits
			all = append(all, c)
		}
	}
	if c := d.change(&d.invalid, unreadable, false); c.What != "" && lists.All(all, func(o SchemaChange) bool { return !o.Ongoing }) {
		c.What = fmt.Sprintf("records of %s %s", s.input.Topic, c.What)
		all = append(all, c)
	}
	return all
}

// Explain returns what follows What in a message. first is the place of the first affected record.
func (c SchemaChange) Explain(first string) string {
	if c.Hint != "" {
		first += " (" + c.Hint + ")"
	}
	return ": since " + first + ". Undo the change at the source, or adapt the job to it"
}
