package evaluator

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/special"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// This file finds the values of Debezium that could mean two things. None is guessed: its record is invalid.

const fullIdentity = "give the table REPLICA IDENTITY FULL"

// checkChange settles the values of the change that was just read which stand for others. It returns why the record is invalid, or nil.
func (k *Evaluator) checkChange(value []byte) error {
	in := k.input
	if !plan.HasImages(in.Envelope) && (!in.Table || in.Envelope == plan.JobRows) {
		return nil
	}
	if err := k.settlePlaceholders(value); err != nil {
		return err
	}
	for _, f := range k.view.NullArrays(in, k.row, value) {
		if !k.omitArray(f) {
			return fmt.Errorf("%s is null in an update, which is also how Debezium writes a large array that has not changed: %s", in.Fields[f].Name, fullIdentity)
		}
	}
	for _, u := range in.Units {
		if err := k.checkUnit(u); err != nil && !(in.Table && k.view.Op == "d" && !slices.Contains(in.FieldsOfKey(), u.Field)) {
			return err
		}
	}
	return nil
}

// settlePlaceholders finds the columns that Debezium has left unchanged. It looks at the record as it is written, since a placeholder need
// not fit its column, and the job may read only a member of that.
func (k *Evaluator) settlePlaceholders(value []byte) error {
	in, op := k.input, k.view.Op
	nested := func(f plan.Field) bool { return f.Nested != nil }
	if op == "r" || (op == "d" && in.Table) || (!slices.ContainsFunc(in.Fields, nested) && !decode.MayHavePlaceholder(value)) {
		return nil
	}
	columns := k.view.Placeholders(value)
	for i, f := range in.Fields {
		column, _, _ := strings.Cut(f.Name, ".")
		switch {
		case !slices.Contains(columns, column) && !decode.IsPlaceholderText(k.row.Values[i].Text()):
		case k.patcher != nil && k.patcher.Omissible[i]:
			k.omit(i, unchanged)
		case in.NamesPlaceholder:
		case op == "d" || f.OfBefore(): // an old row has only its key then, and null for all else
			k.row.Values[i], k.row.States[i] = crdt.Null(), decode.Present
		default:
			return fmt.Errorf("%s has Debezium's placeholder for a large value that has not changed: %s, or don't read the column", f.Name, fullIdentity)
		}
	}
	return nil
}

// checkUnit returns why a number is no time, or may be another one, in the unit in which the job reads it. A schema leaves no doubt.
func (k *Evaluator) checkUnit(u plan.FieldUnit) error {
	const declare = "declare it as TIMESTAMP(3) for milliseconds, as TIMESTAMP(6) without another time.unit for microseconds, or as DATE for days"
	v := k.row.Values[u.Field]
	if v.Kind() != crdt.KindInt || k.row.States[u.Field] != decode.Present || special.IsInfinite(v.Int()) {
		return nil
	}
	switch name, n := k.input.Fields[u.Field].Name, v.Int(); {
	case !u.Declared && times.FitsCoarser(n, u.Unit):
		return fmt.Errorf("%s is a number whose unit of time is ambiguous: %s", name, declare)
	case u.Declared && u.Unit == "ms" && !times.InRange(n) && times.InRange(n/1000):
		return fmt.Errorf("%s is too large for milliseconds, the unit that the job declares: %s", name, declare)
	case u.Unit == "us" && times.LooksLikeNanos(n):
		return fmt.Errorf("%s is too large for microseconds, the unit that the job reads: for nanoseconds, set %s", name,
			k.input.SourceMap.Either("the unit ns", "time.unit = 'ns'"))
	}
	return nil
}
