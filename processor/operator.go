package processor

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/zone"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
)

// ErrOrder is returned for a record that is not after the operator's point, which is a bug in the log's reader.
var ErrOrder = errors.New("internal error: the partition's records were not read in offset order")

// Operator judges the records of one source in the order of its log: decode, time, implausible, observe the watermark,
// where, key, arguments, late. Its only state is its point, so an operator that starts at any point of a source judges the
// rest exactly like one that started at the beginning. It is not safe for concurrent use.
type Operator struct {
	evaluator  evaluator
	input      *plan.Input
	event      *plan.Event      // nil unless the stage is a fold
	namer      *namer           // nil unless each record gets a slot of its own
	table      *versioner       // nil unless the input is one
	peak       *plan.PeakFilter // nil without
	ttl        int64            // of the events that it reads, or 0
	window     keyspace.Placer
	source     *crdt.Source
	point      crdt.Point
	fieldStats *FieldStats // nil if nobody asks for it
	units      unitWatch
	money      *moneyWatch // nil unless a sum may turn out to be of money

	// What the last counted record folds into. Key and arguments are valid until the next one.
	slot crdt.Slot
	at   int64
	args []crdt.Value
	// surpassed says that it is not stored; see plan.PeakFilter.
	surpassed bool
	// Of a fold's event: the time at which it is folded, and which of its record's rows it is.
	place   int64
	number  int
	rank    int // see madeRow
	version version
	flatRow flatRow
	own     evaluation // of a record that nobody has evaluated before
}

// NewOperator returns the operator of a source of a stage, starting at a point. layout describes a CSV source (detected in a
// file, or declared); other formats ignore it. It fails with decode.ErrColumns if the job reads a column that the layout
// lacks.
func NewOperator(stage *plan.Stage, source crdt.Source, layout decode.Layout, at crdt.Point) (*Operator, error) {
	k, err := newEvaluator(stage, source, layout)
	if err != nil {
		return nil, err
	}
	cells := stage.Cells()
	o := &Operator{evaluator: k, input: &stage.Inputs[source.Input], event: k.foldEvent(), table: newVersioner(stage, source),
		peak: stage.PeakFilterOf(int(source.Input)), ttl: stage.TTL, window: cells.Window.Placer(cells.Lateness), source: &source, point: at}
	if k.keeps() {
		o.namer = newNamer(stage, source, k.idSize())
	}
	o.money = newMoneyWatch(o.input, k.aggregates())
	o.own.args = make([]crdt.Value, k.width())
	return o, nil
}

// Point returns the operator's current point.
func (o *Operator) Point() crdt.Point { return o.point }

// offset returns the offset of its point.
func (o *Operator) offset() int64 { return o.point.Offset }

// setPoint makes the operator go on from another point of its source.
func (o *Operator) setPoint(p crdt.Point) { o.point = p }

// Input returns the input that its source belongs to.
func (o *Operator) Input() *plan.Input { return o.input }

// Observe makes the operator keep a FieldStats from here on, and returns it.
func (o *Operator) Observe() *FieldStats {
	o.fieldStats = NewFieldStats(o.input, o.evaluator.aggregates())
	o.fieldStats.Whole = o.point.Last == crdt.Hash{}
	return o.fieldStats
}

// Source returns the operator's source.
func (o *Operator) Source() crdt.Source { return *o.source }

// Judge takes the next record and advances the point past it. It does not retain the record beyond the next call. It fails
// with ErrOrder, and then leaves the point unchanged.
func (o *Operator) Judge(r *log.Record) (Decision, error) {
	return o.settle(r.Offset, o.Evaluate(r))
}

// Evaluate does the part of Judge that comes before settle. The result is valid until the next record.
func (o *Operator) Evaluate(r *log.Record) *evaluation {
	o.evaluator.Evaluate(r, &o.own)
	return &o.own
}

// settle finishes judging a record that was evaluated. It does the part that depends on earlier records: it advances the
// watermark, decides whether the record is late, and moves the point.
func (o *Operator) settle(offset int64, l *evaluation) (Decision, error) {
	if offset < o.point.Offset {
		return Decision{}, fmt.Errorf("%w: partition %s returned offset %d; expected %d or higher", ErrOrder, o.source, offset, o.point.Offset)
	}
	if o.input.Process != nil && l.made == nil && l.decision.Outcome == crdt.Counted {
		panic("processor: a record is taken that its function was not asked about")
	}
	if l.noted || o.input.NeedsRegistry() {
		if err := o.settleSchema(offset, l); err != nil {
			return Decision{}, err
		}
	}
	if o.fieldStats != nil {
		o.fieldStats.take(offset, l)
	}
	before := o.point.Watermark
	v, watermark := l.decision, before
	switch {
	case l.early && before == crdt.MinTime: // the source has not begun: a log's search by time may stop short
		v = Decision{Outcome: crdt.Filtered, Time: v.Time}
	case l.moves:
		watermark = max(before, v.Time-o.input.Bound)
		if o.input.ProcessingTime || (o.namer != nil && o.namer.keys.BySource) {
			v.Time = watermark + o.input.Bound
		}
	}
	if v.Outcome == crdt.Counted && o.table != nil {
		o.placeVersion(offset, l, before)
		v.Reason = o.postponeLarge()
	} else if v.Outcome == crdt.Counted {
		o.place = v.Time
		if o.event != nil {
			o.place = max(v.Time, before) // so no event of a fold is too late, and the log alone decides where it stands
		}
		if o.input.RepeatedHour != nil {
			o.place = zone.Later(o.input.RepeatedHour, v.Time)
		}
		slot, class, ok := o.window.Place(o.place, before)
		if o.namer != nil {
			o.flatRow = l.flatRow
			slot, class, ok = o.namer.applyLateRule(&o.window, o.place, before, slot, class, ok)
		}
		if ok {
			o.slot.Time, o.slot.Class, o.slot.Key, o.at, o.args = slot, class, l.key, v.Time, l.args
		} else {
			v.Outcome, v.Reason = crdt.Late, "all its windows are closed"
		}
	}
	if l.remark != nil && v.Reason == "" {
		v.Reason = o.units.doubt(o.input, l.remark)
	}
	if o.money != nil && v.Outcome == crdt.Counted && v.Reason == "" {
		v.Reason, o.money = o.money.doubt(l.firstArgs())
	}
	if len(v.Reason) > maxReason {
		v.Reason = v.Reason[:maxReason]
	}
	if l.made != nil && !l.made.exploded {
		o.point.Answered(l.made.hash)
		if l.made.passed {
			o.point.Passed++
		}
	}
	if o.peak != nil {
		o.surpassed = o.followPeak(v, l.height, watermark)
	}
	o.point.Step(offset, l.hash, watermark, v.Outcome)
	return v, nil
}

// settleSchema records in the point which schema a record was read with, so that comparing points detects a node whose
// registry differs. It fails, deciding nothing, for a record whose schema is unknown.
func (o *Operator) settleSchema(offset int64, l *evaluation) error {
	if l.decision.unasked {
		return fmt.Errorf("%w: %s: offset %d", decode.ErrNotLookedUp, o.source, offset)
	}
	o.point.Answered(l.written)
	return nil
}
