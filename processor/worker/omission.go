package worker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// maxOmissionReason bounds the bytes of an Omission's reason.
const maxOmissionReason = 400

// Omission is a record that was left out as late, implausible or invalid. With the outcome Counted it is one that was taken with a doubt.
type Omission struct {
	Source  crdt.Source
	Offset  int64
	Outcome crdt.Outcome
	Reason  string
	Read    time.Time
}

// omissionKind is what a feeder keeps one Omission of.
type omissionKind struct {
	input   uint16
	outcome crdt.Outcome
	place   int // of a doubt, below maxDoubts
}

// maxDoubts bounds the different doubts that a feeder keeps of an input.
const maxDoubts = 8

// placeLocked returns where a doubt is kept: in the place of the same one, or else of the oldest.
func (f *feeder) placeLocked(input uint16, doubt string) (oldest int) {
	at := func(place int) Omission { return f.mu.omitted[omissionKind{input, crdt.Counted, place}] }
	for place := range maxDoubts {
		if at(place).Reason == doubt {
			return place
		}
		if at(place).Read.Before(at(oldest).Read) {
			oldest = place
		}
	}
	return oldest
}

// lastOmitted holds the last record of each outcome among some records of a source. It keeps the feeder's lock off the path
// of each record.
type lastOmitted [crdt.Outcomes]struct {
	offset int64
	cause  error
	outcome.Decision
}

// report passes the records that were left out to the feeder.
func (l *lastOmitted) report(f *feeder, s crdt.Source) {
	for _, last := range l {
		switch {
		case last.Reason == "":
			continue
		case last.Outcome == crdt.Counted || last.Outcome == crdt.Filtered:
			last.Outcome = crdt.Counted
		case last.Outcome != crdt.Invalid:
			last.Reason += fmt.Sprintf(" (its time is %s)", time.UnixMilli(last.Time).UTC().Format(time.RFC3339Nano))
		}
		f.omit(s, last.offset, last.Outcome, last.Reason, last.cause)
	}
}

// omit keeps a record for the reports as the latest of its input and outcome, and logs one of each a minute. cause may be nil.
func (f *feeder) omit(s crdt.Source, offset int64, outcome crdt.Outcome, reason string, cause error) {
	reason = strings.Clone(strings.ToValidUTF8(reason[:min(len(reason), maxOmissionReason)], "?"))
	kind := omissionKind{input: s.Input, outcome: outcome}
	f.mu.Lock()
	if outcome == crdt.Counted {
		kind.place = f.placeLocked(s.Input, reason)
	}
	was, known := f.mu.omitted[kind]
	again := known && was.Source == s && was.Offset >= offset // a task that resumes reads records again
	if !again {
		f.mu.omitted[kind] = Omission{s, offset, outcome, reason, time.Now()}
	}
	f.mu.Unlock()
	if !again && f.omissions.Due(fmt.Sprint(kind)) {
		f.logOmission(Omission{Source: s, Offset: offset, Outcome: outcome, Reason: reason}, cause)
	}
}

// logOmission says where a record is and what kind of fault it has. Its reason may quote it.
func (f *feeder) logOmission(o Omission, cause error) {
	what := "a record is left out"
	if o.Outcome == crdt.Counted {
		what = "a record may not count as the job means it to"
	}
	fields := lists.Map(f.job.Sources()[o.Source.Input].Fields, func(f plan.Field) string { return f.Name })
	summary := outcome.Summarize(o.Reason, cause, fields)
	line := []any{"outcome", o.Outcome.String(), "source", o.Source.String(), "offset", o.Offset, "kind", summary.Kind}
	if summary.Columns != nil {
		line = append(line, "columns", strings.Join(summary.Columns, ", "))
	}
	if summary.Place != "" {
		line = append(line, "at", summary.Place)
	}
	f.logger.Warn(what+"; at most one of each outcome is logged each minute", append(line, "reason", phrases.ForLog(f.logger, o.Reason))...)
}

// omittedLocked returns those of the latest omissions that are of a source.
func (f *feeder) omittedLocked(s crdt.Source) (list []Omission) {
	for _, o := range f.mu.omitted {
		if o.Source == s {
			list = append(list, o)
		}
	}
	// Doubts come last, since a coordinator takes only so many.
	slices.SortFunc(list, func(a, b Omission) int {
		return cmp.Or(cmp.Compare(b.Outcome, a.Outcome), cmp.Compare(a.Offset, b.Offset))
	})
	return list
}
