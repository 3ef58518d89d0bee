package processor

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// FieldStats collects what an operator notices about its records beyond its decisions, such as fields that the job reads and no
// record has.
type FieldStats struct {
	Fields   []bool // by Input.Fields: a record had it
	Mixed    []Mixed
	News     bool // something of Mixed is new; who has looked at it sets it back
	absent   int
	extremes bool // there is a min or a max

	Records uint64 // that it has seen
	Whole   bool   // they are all of their source so far
	Cause   error  // why the last invalid one was invalid; nil if its reason says all

	input         *plan.Input
	takes         []aggregate.Argument // by aggregate
	timed, in1970 uint64               // records with an event time, and those with one that a coarser unit would make plausible
	sample        *sample
	drift         drift
}

// Mixed is what a min or max has taken.
type Mixed struct {
	Numbers bool
	Text    string // the first text among them
	Texts   bool
}

// NewFieldStats returns empty statistics of an input with these aggregates.
func NewFieldStats(in *plan.Input, aggregates []plan.Aggregate) *FieldStats {
	s := &FieldStats{Fields: make([]bool, len(in.Fields)), absent: len(in.Fields), input: in, Mixed: make([]Mixed, len(aggregates))}
	s.takes = lists.Map(aggregates, func(a plan.Aggregate) aggregate.Argument { return a.Op.Spec().Takes })
	s.extremes = slices.Contains(s.takes, aggregate.Ordered)
	s.drift.fields = lists.Map(watchedFields(in), func(f watchedField) fieldHistory { return fieldHistory{watchedField: f} })
	return s
}

// CopyFrom makes s know what another FieldStats of the same input does.
func (s *FieldStats) CopyFrom(other *FieldStats) {
	fields, mixed, watched := s.Fields[:0], s.Mixed[:0], s.drift.fields[:0]
	*s = *other
	s.Fields = append(fields, other.Fields...)
	s.Mixed = append(mixed, other.Mixed...)
	s.drift.fields = append(watched, other.drift.fields...)
}

// Times of 1990 to 2100 lie between these, if their unit is a thousand times coarser than the declared one.
const from1990, to2100 = 631_152_000, 4_102_444_800

// take notes what the record at an offset has shown.
func (s *FieldStats) take(offset int64, l *evaluation) {
	s.count(l)
	s.watch(offset, l)
}

// TakeFiltered is take and Sample for a record of a Filter, which has no time and no arguments. Only changes of its fields are noticed.
func (s *FieldStats) TakeFiltered(r *log.Record, l *evaluation) {
	s.Records++
	s.watch(r.Offset, l)
	s.Sample(r)
}

func (s *FieldStats) count(l *evaluation) {
	s.Records++
	if l.decision.Outcome == crdt.Invalid {
		s.Cause = l.cause
	}
	if t := l.decision.Time; t != crdt.MinTime {
		s.timed++
		if t >= from1990 && t < to2100 {
			s.in1970++
		}
	}
	if s.absent > 0 {
		s.fields(l.states)
	}
	if !s.extremes {
		return
	}
	for i, v := range l.args[:l.taken] {
		s.extreme(i, s.takes[i], v)
	}
	if l.made == nil {
		return
	}
	for _, row := range l.made.rows {
		for i, v := range row.args {
			s.extreme(i, s.takes[i], v)
		}
	}
}

func (s *FieldStats) fields(states []decode.State) {
	for i, state := range states {
		if state != decode.Absent && !s.Fields[i] {
			s.Fields[i] = true
			s.absent--
		}
	}
}

func (s *FieldStats) extreme(i int, takes aggregate.Argument, v crdt.Value) {
	if takes != aggregate.Ordered {
		return
	}
	m := &s.Mixed[i]
	switch v.Kind() {
	case crdt.KindInt, crdt.KindFloat, crdt.KindDecimal:
		s.News = s.News || m.Texts && !m.Numbers
		m.Numbers = true
	case crdt.KindText:
		if !m.Texts {
			m.Texts, m.Text, s.News = true, v.Clone().Text(), true
		}
	}
}
