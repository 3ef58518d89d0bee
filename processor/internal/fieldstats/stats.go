package fieldstats

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/plan"
)

// Stats collects what an operator notices about its records beyond its decisions, such as fields that the job reads and no
// record has.
type Stats struct {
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
	succession    succession
}

// Mixed is what a min or max has taken.
type Mixed struct {
	Numbers bool
	Text    string // the first text among them
	Texts   bool
}

// New returns empty statistics of an input with these aggregates.
func New(in *plan.Input, aggregates []plan.Aggregate) *Stats {
	s := &Stats{Fields: make([]bool, len(in.Fields)), absent: len(in.Fields), input: in, Mixed: make([]Mixed, len(aggregates))}
	s.takes = lists.Map(aggregates, func(a plan.Aggregate) aggregate.Argument { return a.Op.Spec().Takes })
	s.extremes = slices.Contains(s.takes, aggregate.Ordered)
	s.drift.fields = lists.Map(view.WatchedFields(in), func(f view.WatchedField) fieldHistory { return fieldHistory{WatchedField: f} })
	return s
}

// CopyFrom makes s know what another Stats of the same input does.
func (s *Stats) CopyFrom(other *Stats) {
	fields, mixed, watched := s.Fields[:0], s.Mixed[:0], s.drift.fields[:0]
	*s = *other
	s.Fields = append(fields, other.Fields...)
	s.Mixed = append(mixed, other.Mixed...)
	s.drift.fields = append(watched, other.drift.fields...)
}

// Times of 1990 to 2100 lie between these, if their unit is a thousand times coarser than the declared one.
const from1990, to2100 = 631_152_000, 4_102_444_800

// Take notes what the record at an offset has shown.
func (s *Stats) Take(offset int64, l *evaluator.Result) {
	s.count(l)
	s.watch(offset, l)
}

// TakeFiltered is Take and Sample for a record of a Filter, which has no time and no arguments. Only changes of its fields are noticed.
func (s *Stats) TakeFiltered(r *log.Record, l *evaluator.Result) {
	s.Records++
	s.watch(r.Offset, l)
	s.Sample(r)
}

func (s *Stats) count(l *evaluator.Result) {
	s.Records++
	if l.Decision.Outcome == crdt.Invalid {
		s.Cause = l.Cause
	}
	if t := l.Decision.Time; t != crdt.MinTime {
		s.timed++
		if t >= from1990 && t < to2100 {
			s.in1970++
		}
	}
	if s.absent > 0 {
		s.fields(l.States)
	}
	if !s.extremes {
		return
	}
	for i, v := range l.Args[:l.Taken] {
		s.extreme(i, s.takes[i], v)
	}
	if l.Made == nil {
		return
	}
	for _, row := range l.Made.Rows {
		for i, v := range row.Args {
			s.extreme(i, s.takes[i], v)
		}
	}
}

func (s *Stats) fields(states []decode.State) {
	for i, state := range states {
		if state != decode.Absent && !s.Fields[i] {
			s.Fields[i] = true
			s.absent--
		}
	}
}

func (s *Stats) extreme(i int, takes aggregate.Argument, v crdt.Value) {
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
