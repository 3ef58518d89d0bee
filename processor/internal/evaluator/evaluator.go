package evaluator

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/aggregate"
	"github.com/watershed-db/watershed/internal/borrowed"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/times"
)

// Evaluator decodes the records of one partition and evaluates the job's expressions on them, in any order. It reuses its buffers
// between records, so each goroutine needs its own.
type Evaluator struct {
	input    *plan.Input
	declared []plan.Aggregate     // the input's
	ops      []crdt.Op            // of these
	takes    []aggregate.Argument // what each of them takes
	programs []*expr.Program      // of their arguments, nil for count()
	event    *plan.Event          // what a fold keeps of a record, in place of aggregates; else nil
	keeper   *keeper              // nil unless each record gets a slot of its own
	table    *table               // nil unless the input is one
	patcher  *patcher             // nil unless its updates may leave fields out
	peak     *plan.PeakFilter     // nil without
	origin   int                  // where originFields begin in the row, if the input reads them
	writers  view.Writers
	decoder  decode.Decoder // nil if there is a view
	view     *view.View
	meant    log.Record // see judgeNoted
	time     *times.Clock
	first    int64 // earlier events are filtered
	maxKey   int   // bytes
	millis   bool  // times are numbers of milliseconds
	hasher   crdt.Hasher
	unhashed bool // see PreEvaluator.SkipHashes
	row      *decode.Row
	call     *caller // nil if the input has no function

	duplicates duplicates

	// composed has the aggregates whose argument is more than a value of one expression. Their programs are nil.
	composed  []composed
	lists     []byte // backs the arguments that are lists; the caller resets it
	cause     error  // see because
	eventAt   int64  // the event time of the record that is evaluated
	rowNumber int    // which of its record's rows is evaluated
	oversized bool   // a key or the kept values have passed their limit; the caller resets it

	textExtremes []*decode.Remark // by aggregate; nil if the input has a UDF
}

// New returns the evaluator of a source of a stage. It reads the stage's body once, so no record pays for the choice.
func New(stage *plan.Stage, source crdt.Source, layout decode.Layout) (k Evaluator, err error) {
	if int(source.Input) >= len(stage.Inputs) {
		return k, fmt.Errorf("internal error: partition %s belongs to input %d, but the job has only %d inputs", source, source.Input, len(stage.Inputs))
	}
	in := &stage.Inputs[source.Input]
	k = Evaluator{input: in, first: stage.FirstEventOf(in), maxKey: keyspace.MaxUserKey - len(stage.Prefix),
		millis: in.Time.Unit == "ms", row: decode.NewRow(len(in.Fields))}
	switch body := stage.Body.(type) {
	case *plan.Windows:
		k.declared = body.Aggregates[in.FirstAggregate:][:in.Aggregates]
		for _, a := range k.declared {
			if isComposed(a) {
				k.addComposed(a)
				a.Arg = nil
			}
			k.ops, k.takes, k.programs = append(k.ops, a.Op), append(k.takes, a.Op.Spec().Takes), append(k.programs, a.Arg)
		}
		k.keeper = newKeeper(stage, source, nil)
	case *plan.Select:
		k.keeper = newKeeper(stage, source, body)
		k.peak = stage.PeakFilterOf(int(source.Input))
	case *plan.Fold:
		k.event = &body.Events[source.Input]
	}
	if in.Staged { // see Fields
		return k, nil
	}
	k.duplicates = newDuplicates(stage, source, layout.Deployment)
	if stage.Keys().Dated {
		k.maxKey = record.MaxUserKey
	}
	if stage.Plan != nil && stage.Plan.Consistent {
		k.maxKey -= record.StampSize
	}
	k.textExtremes = textExtremes(in, k.ops, k.programs)
	k.time, err = input.NewClock(in.Time)
	if err != nil {
		return k, err
	}
	if in.Table {
		k.patcher = newPatcher(stage, int(source.Input))
		err = k.openTable(stage, source, layout)
	} else {
		err = k.openDecoder(source, layout)
	}
	if err != nil {
		return k, fmt.Errorf("topic %s: %w", in.Topic, err)
	}
	if in.Process != nil {
		k.call = newCaller(&k)
	}
	return k, nil
}

// Width returns how many values a record gives to its cell.
func (k *Evaluator) Width() int {
	if k.event != nil {
		return 1
	}
	if k.keeper != nil {
		return len(k.ops) + len(k.keeper.kept)
	}
	return len(k.ops)
}

// Aggregates returns those of the input. It has none unless its stage has windows.
func (k *Evaluator) Aggregates() []plan.Aggregate { return k.declared }

// FoldEvent returns what a fold keeps of a record, or nil if the stage is no fold.
func (k *Evaluator) FoldEvent() *plan.Event { return k.event }

// Evaluate overwrites l, whose Args must have the evaluator's Width. The result shares memory with the record and with the evaluator, and
// is valid until the next call.
func (k *Evaluator) Evaluate(r *log.Record, l *Result) {
	k.lists = borrowed.Release(k.lists)
	k.evaluate(r, l)
}

// evaluate is Evaluate, and keeps the lists of earlier records.
func (k *Evaluator) evaluate(r *log.Record, l *Result) {
	l.Moves, l.Lead, l.States, l.Taken, l.Made, l.Writer, l.Objection = false, 0, nil, 0, nil, nil, ""
	l.Undecided = false
	l.Early = k.input.Startup.Mode == plan.FromTimestamp && r.Timestamp != log.NoTimestamp && r.Timestamp < k.input.Startup.Timestamp
	if k.unhashed {
		l.Decision = k.judgeAsMeant(r, l)
	} else {
		k.hasher.Load(r.Offset, r.Timestamp, r.Key, r.Value, r.Headers)
		l.Decision = k.judgeAsMeant(r, l)
		k.hasher.Sum(&l.Hash)
	}
	if k.input.FiltersRepeats || k.input.Truncates() {
		k.locate(r, l)
	}
	if l.Decision.Outcome == crdt.Filtered {
		l.Objection = ""
	} else if k.input.Halts && (l.Decision.Outcome == crdt.Invalid || l.Decision.Outcome == crdt.Implausible) {
		l.Objection = l.Decision.Reason
	}
	if k.row.Remark != nil || l.Remark != nil {
		l.Remark, k.row.Remark = k.row.Remark, nil
	}
	if k.cause != nil || l.Cause != nil {
		l.Cause, k.cause = k.cause, nil
	}
}

// because returns the reason to report for an invalid record. It keeps the error, which evaluate attaches to the result.
func (k *Evaluator) because(err error) (reason string) {
	k.cause = err
	return k.input.SourceMap.Explain(err)
}

// judge decodes a record and decides its outcome. The order of the steps matters: a record advances the watermark as soon as it has a
// plausible event time, even if it is then filtered out or its key is invalid.
func (k *Evaluator) judge(r *log.Record, l *Result) (v outcome.Decision) {
	v = outcome.Decision{Outcome: crdt.Invalid, Time: crdt.MinTime}
	var err error
	switch {
	case k.table != nil:
		return k.judgeVersion(r, l)
	case k.view != nil:
		err = k.see(r, l)
	case r.Oversized:
		err = view.ErrOversized
	default:
		err = k.decoder.Decode(r.Value, k.row)
	}
	if err != nil {
		return k.undecoded(err)
	}
	k.showFields(r, l, k.view != nil && k.view.Op == "d")
	et, err := k.eventTime()
	if err != nil {
		v.Reason = k.because(err)
		return v
	}
	v.Time, k.eventAt = et, et
	if k.view != nil {
		k.view.SetEventTime(k.row, et)
	}
	v.Reason = k.implausible(et, r.Timestamp)
	if v.Reason != "" {
		v.Outcome = crdt.Implausible
		l.Moves = false
		return v
	}
	l.Moves, l.Lead = true, k.lead(et, r.Timestamp)
	v.Duplicate = k.skipsDuplicate(r, l)
	if v.Duplicate || et < k.first {
		v.Outcome = crdt.Filtered
		return v
	}
	if k.input.Explode != "" {
		v.Outcome, v.Reason = k.explode(l)
		return v
	}
	if k.input.Where != nil || k.input.NotNull != nil {
		switch passes, err := k.where(); {
		case err != nil:
			v.Reason = k.because(err)
			return v
		case !passes:
			v.Outcome = crdt.Filtered
			return v
		}
	}
	if k.call != nil {
		v.Reason = k.ask()
		if v.Reason == "" {
			v.Outcome = crdt.Counted
		}
		return v
	}
	v.Reason = k.key(l)
	if v.Reason != "" {
		return v
	}
	v.Reason = k.arguments(l)
	if v.Reason != "" {
		return v
	}
	v.Outcome = crdt.Counted
	return v
}

var errNoCondition = errors.New("the source's `where` condition does not evaluate to a boolean for this record: check the types of the fields that it uses")

// where reports whether the evaluator's row passes the input's not_null and where. Null does not pass. An error makes the record invalid.
func (k *Evaluator) where() (passes bool, err error) {
	if err := k.checkNotNull(); err != nil {
		return false, err
	}
	return k.holds(k.input.Where)
}

func (k *Evaluator) checkNotNull() error {
	for _, f := range k.input.NotNull {
		if k.row.Values[f].IsNull() && k.patcher.omits(f) != unchanged {
			return fmt.Errorf("%s is null or absent, and is declared not null", k.input.Fields[f].Name)
		}
	}
	return nil
}

// holds reports whether a condition is true for the current row. A nil condition always is.
func (k *Evaluator) holds(condition *expr.Program) (passes bool, err error) {
	if condition == nil {
		return true, nil
	}
	v, err := condition.Eval(k.row.Values)
	if err == nil && v.Kind() != crdt.KindBool && !v.IsNull() {
		err = errNoCondition
	}
	return err == nil && v.Bool(), err
}

func (k *Evaluator) eventTime() (int64, error) {
	f := k.input.Time.Field
	v := k.row.Values[f]
	switch k.row.States[f] {
	case decode.Present, decode.Misfit:
		if !k.millis {
			break
		}
		n := v
		if v.Kind() == crdt.KindRaw {
			n, _ = crdt.Raw(v.Text()).Spelled() // null if it spells none
		}
		if n.Kind() == crdt.KindInt && times.InRange(n.Int()) {
			return n.Int(), nil
		}
	case decode.Absent:
		return 0, fmt.Errorf("the time field %s is absent", k.input.Fields[f].Name)
	case decode.Instant: // whatever unit or layout the job declares
		if times.InRange(v.Int()) {
			return v.Int(), nil
		}
		return 0, fmt.Errorf("the time field %s is not in the years 1 to 9999", k.input.Fields[f].Name)
	case decode.Days, decode.Millis, decode.Micros, decode.Nanos:
		ms, err := decode.Counted(k.time, v.Int(), k.row.States[f])
		if err != nil {
			err = fmt.Errorf("the time field %s is not in the years 1 to 9999", k.input.Fields[f].Name)
		}
		return ms, err
	}
	ms, err := k.time.Parse(v)
	switch {
	case err == nil:
	case k.row.States[f] == decode.Unusable:
		err = fmt.Errorf("the time field %s holds %s", k.input.Fields[f].Name, k.row.Values[f].Text())
	default:
		err = &outcome.TimeError{Field: k.input.Fields[f].Name, Value: v.Clone(), Want: k.input.Time.Form()}
	}
	return ms, err
}

// implausible returns why an event time can't be right, or "": it is more than max_future after the timestamp of the
// record's log, or more than max_past before it, if both are known.
func (k *Evaluator) implausible(et, timestamp int64) (reason string) {
	after, before := k.input.MaxFuture, k.input.MaxPast
	switch {
	case timestamp == log.NoTimestamp:
	case et > timestamp && after != plan.NoMaxFuture && uint64(et-timestamp) > uint64(after):
		return outcome.TooLate
	case et < timestamp && before != plan.NoMaxFuture && uint64(timestamp-et) > uint64(before):
		return outcome.TooEarly
	}
	return ""
}

// lead returns Result.Lead.
func (k *Evaluator) lead(et, timestamp int64) int64 {
	if et-plan.ClockSkew > timestamp && k.input.CapsWatermark && times.InRange(timestamp) {
		return et - timestamp
	}
	return 0
}

// key encodes the record's key into l. It returns why the record is invalid, or "".
func (k *Evaluator) key(l *Result) (reason string) {
	for _, f := range k.input.KeyFields {
		if k.row.States[f] == decode.Absent {
			return fmt.Sprintf("the field %s of the key is absent", k.input.Fields[f].Name)
		}
	}
	key := l.Key[:0]
	for _, p := range k.input.Key {
		if f, ok := p.Bare(); ok && k.row.Values[f].Kind() != crdt.KindBig {
			key = k.row.Values[f].AppendKey(key)
			continue
		}
		v, err := p.Eval(k.row.Values)
		if err != nil {
			return k.because(err)
		}
		if v.Kind() == crdt.KindBig { // an earlier stage's sum, which has far fewer digits than a decimal may
			v, _ = crdt.ParseDecimal(v.Text())
		}
		key = v.AppendKey(key)
	}
	l.Key = key
	if k.keeper != nil {
		return k.identify(l)
	}
	if len(key) > k.maxKey {
		k.oversized = true
		return fmt.Sprintf("the key takes more than %d bytes", k.maxKey)
	}
	return ""
}

// arguments evaluates the values that the record contributes to its state entry. It returns why the record is invalid, or "".
func (k *Evaluator) arguments(l *Result) (reason string) {
	if k.keeper != nil {
		return k.keep(l)
	}
	return k.aggregated(l)
}

// aggregated evaluates the arguments of the input's aggregates, or packs the event for a fold.
func (k *Evaluator) aggregated(l *Result) (reason string) {
	if k.event != nil {
		v, err := k.event.Pack(k.row.Values)
		if err != nil {
			return k.because(err)
		}
		l.Args[0], l.Taken = v, 1
		return ""
	}
	for i, takes := range k.takes {
		p := k.programs[i]
		if p == nil {
			continue // count(), whose argument stays null, or one that is composed
		}
		if f, ok := p.Bare(); ok && takes.KeepsNumbers() {
			v := k.row.Values[f]
			if v.Kind() == crdt.KindRaw && takes == aggregate.Number {
				v, _ = v.Spelled()
			}
			if v.Kind() == crdt.KindInt || v.Kind() == crdt.KindFloat || v.Kind() == crdt.KindDecimal {
				l.Args[i], l.Taken = v, i+1
				continue
			}
		}
		v, err := p.Eval(k.row.Values)
		if err == nil {
			v, err = checked(k.ops[i], p, v)
		}
		if err != nil {
			return k.because(err)
		}
		if v.Kind() == crdt.KindText && k.textExtremes != nil && k.textExtremes[i] != nil && expr.SpellsDecimal(v.Text()) {
			k.row.Remark = k.textExtremes[i]
		}
		l.Args[i], l.Taken = v, i+1
	}
	if k.composed != nil {
		return k.compose(l)
	}
	return ""
}
