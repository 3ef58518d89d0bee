package view

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// fieldTimes are the fields of an input that are plan.OwnTime. They tell expressions what only a field's state or the source's
// `time` knows: its unit, layout and zone.
type fieldTimes struct {
	in     *plan.Input
	event  int // the one that holds the event time, or -1
	others []fieldTime
}

type fieldTime struct{ slot, of int }

func newFieldTimes(in *plan.Input) fieldTimes {
	t := fieldTimes{in: in, event: -1}
	for slot, f := range in.Fields {
		if f.Own != plan.OwnTime {
			continue
		}
		of := slices.IndexFunc(in.Fields, func(o plan.Field) bool { return !o.Exact && !o.Array && plan.TimePrefix+o.Name == f.Name })
		if in.Time.IsIn(of) {
			t.event = slot
		} else {
			t.others = append(t.others, fieldTime{slot, of})
		}
	}
	return t
}

// fill gives the others their values. A number that a schema has without a zone is taken as UTC.
func (t *fieldTimes) fill(row *decode.Row) {
	for _, f := range t.others {
		ms, known := row.Values[f.of].Int(), false
		state := row.States[f.of]
		switch state {
		case decode.Instant:
			known = times.InRange(ms)
		case decode.Days, decode.Millis, decode.Micros, decode.Nanos:
			var err error
			ms, err = decode.Counted(new(times.Clock), ms, state)
			known = err == nil
		}
		switch {
		case known:
			row.Values[f.slot] = t.value(row, f.of, ms)
		case t.in.OfDatabase && (state.IsTime() || (plan.HasImages(t.in.Envelope) && special.IsInfinite(row.Values[f.of].Int()))):
			row.Values[f.slot] = noTime(row.Values[f.of].Int(), state)
		default:
			row.Values[f.slot] = crdt.Null()
		}
	}
}

// noTime keeps expressions from trying another unit. It names a special time, which can then be copied.
func noTime(n int64, state decode.State) crdt.Value {
	unit := time.Millisecond // also of an infinite time without a schema
	if state == decode.Days || state == decode.Micros || state == decode.Nanos {
		unit = state.Unit()
	}
	if t, ok := special.TimeOf(n, unit); ok {
		return crdt.Unusable(t.String())
	}
	return crdt.Unusable("a time out of range")
}

// SetEventTime gives the field of the event time its value, if there is one.
func (v *View) SetEventTime(row *decode.Row, ms int64) {
	if t := &v.times; t.event >= 0 {
		row.Values[t.event] = t.value(row, t.in.Time.Field, ms)
	}
}

// value returns the milliseconds of a field's time. They are a decimal if the field has microseconds that the job keeps.
func (t *fieldTimes) value(row *decode.Row, field int, ms int64) crdt.Value {
	if t.in.KeepsMicros {
		if us := row.Micros(field, t.in.Time.Unit); us != 0 {
			return crdt.DecimalOf(1000*ms+us, 3)
		}
	}
	return crdt.Int(ms)
}

// copyMicros gives a row the microseconds of the instants that were decoded last. Those of an array's elements are not kept.
func (v *View) copyMicros(to *decode.Row) {
	from := v.last.row
	for i, slot := range v.last.slots {
		var us int64
		if slot >= 0 && from.States[slot] == decode.Instant && !v.input.Fields[i].Item {
			us = from.Micros(slot, "")
		}
		to.SetMicros(i, us)
	}
}
