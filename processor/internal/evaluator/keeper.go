package evaluator

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/internal/column"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// maxKeptRows bounds the bytes of the slots of one record's rows, which must fit in one Advance.
const maxKeptRows = expr.MaxValue

// keeper is an evaluator's extra state if the records of its input are kept whole.
type keeper struct {
	kept  []*expr.Program // what a select keeps; with aggregates, their arguments are kept
	stage *plan.Stage
	id    []byte // the value of unique, as a key
}

// newKeeper returns nil for an input whose records share their slots.
func newKeeper(stage *plan.Stage, source crdt.Source, selects *plan.Select) *keeper {
	if !stage.Keys().Named {
		return nil
	}
	k := &keeper{stage: stage}
	if selects != nil {
		k.kept = selects.Kept[source.Input]
	}
	return k
}

// Keeps reports whether each record gets a slot of its own.
func (k *Evaluator) Keeps() bool { return k.keeper != nil }

// IDSize returns how many bytes at the end of a Result's key are the record's id.
func (k *Evaluator) IDSize() int {
	if k.input.Unique == nil && k.input.Distinct == nil {
		return 0
	}
	return record.HashSize
}

// identify appends the hash of the record's `unique` to its key. It returns why the record is invalid, or nothing.
func (k *Evaluator) identify(l *Result) (reason string) {
	if len(l.Key) > record.MaxUserKey {
		k.oversized = true
		return fmt.Sprintf("the key takes more than %d bytes", record.MaxUserKey)
	}
	if k.input.Distinct != nil {
		return k.identifyDistinct(l)
	}
	if k.input.Unique == nil {
		return ""
	}
	id, err := k.value(k.input.Unique)
	switch {
	case err != nil:
		return k.because(err)
	case id.IsNull() && expr.Tree(k.input.Unique).Op == expr.Row:
		return fmt.Sprintf("a part of its id for unique, %.*s, is null or absent; coalesce gives it a value", expr.MaxBytes, k.input.Unique)
	case id.IsNull():
		return fmt.Sprintf("its id for unique, %.*s, is null or absent", expr.MaxBytes, k.input.Unique)
	}
	k.keeper.id = id.AppendKey(k.keeper.id[:0])
	l.Key = record.AppendHash(l.Key, k.keeper.id)
	return ""
}

// value evaluates an expression over the evaluator's row, to a value that a cell can keep.
func (k *Evaluator) value(p *expr.Program) (crdt.Value, error) {
	if f, ok := p.Bare(); ok {
		if v := k.row.Values[f]; v.Kind() != crdt.KindRaw && v.Kind() != crdt.KindBig {
			return v, nil
		}
	}
	v, err := k.eval(p)
	if err == nil && v.Kind() == crdt.KindBig {
		if sum, ok := crdt.ParseDecimal(v.Text()); ok && k.input.Staged && k.input.As != "" { // an earlier stage gives it to a join
			return sum, nil
		}
		err = fmt.Errorf("%.*s: an integer beyond 64 bits", expr.MaxBytes, p)
	}
	return expr.Item(v), err
}

// keep evaluates what a record's slot keeps. It returns why the record is invalid, or nothing.
func (k *Evaluator) keep(l *Result) (reason string) {
	if reason = k.aggregated(l); reason != "" {
		return reason
	}
	for i, p := range k.keeper.kept {
		v, err := k.value(p)
		if err != nil {
			omitted := k.patcher != nil && k.patcher.omits(k.patcher.Reads[i]...) != given
			if !omitted && !k.nulls(p, err, l) {
				return k.because(err)
			}
			if !omitted && k.input.MarksFailures {
				k.table.failed = append(k.table.failed, i)
			}
			v = crdt.Null()
		}
		l.Args[i] = v
	}
	if k.peak != nil {
		l.Height = Height(k.peak, k.row.Values)
	}
	return k.checkSize(l.Args)
}

// SizeOf returns the bytes of the texts and lists among some values.
func SizeOf(values []crdt.Value) (size int) {
	for _, v := range values {
		size += len(v.Text())
	}
	return size
}

// checkSize returns why a slot can't keep some values, or nothing.
func (k *Evaluator) checkSize(values []crdt.Value) (reason string) {
	if SizeOf(values) > expr.MaxValue {
		k.oversized = true
		return fmt.Sprintf("the values that the job keeps of it take more than %d bytes", expr.MaxValue)
	}
	return ""
}

// weigh adds a row to the size of its record's slots. It returns why the record is invalid, or nothing. k is nil if rows share their slots.
func (k *keeper) weigh(size *int, row *Result) (reason string) {
	if k == nil {
		return ""
	}
	*size += len(row.Key)
	for _, v := range row.Args {
		*size += column.ValueBytes + len(v.Text())
	}
	if *size > maxKeptRows {
		return fmt.Sprintf("the values that the job keeps of its rows take more than %d bytes", maxKeptRows)
	}
	return ""
}
