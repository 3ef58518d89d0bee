package evaluator

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/internal/view"
	"github.com/watershed-db/watershed/processor/plan"
)

// omission says why an update has no value for a field. The row then keeps the value that it has.
type omission uint8

const (
	given       omission = iota
	notInSchema          // the writer's schema lacks the field. The row may be older than the field.
	mistyped             // that schema gives it a type which the job reads as null
	nullArray            // see plan.MayKeepArrays
	unchanged            // Debezium has written its placeholder
)

// patcher is an evaluator's extra state for a table with Patches.
type patcher struct {
	*plan.Patching
	omitted []omission // by field, of the evaluator's row
	any     bool       // one of them is
	patch   crdt.Patch
	truths  []crdt.Value // scratch
}

// newPatcher returns nil for an input without Patches.
func newPatcher(stage *plan.Stage, input int) *patcher {
	p, fields := stage.Patching(input), stage.Inputs[input].Fields
	if p == nil {
		return nil
	}
	return &patcher{Patching: p, omitted: make([]omission, len(fields))}
}

// reset begins a record. p may be nil.
func (p *patcher) reset() {
	if p != nil && p.any {
		clear(p.omitted)
		p.any = false
	}
}

// omits returns the strongest omission among some fields. p may be nil.
func (p *patcher) omits(fields ...int) (why omission) {
	for i := 0; p != nil && p.any && i < len(fields); i++ {
		why = max(why, p.omitted[fields[i]])
	}
	return why
}

// defersWhere reports whether only a reader can tell if the row passes the input's Where. p may be nil.
func (p *patcher) defersWhere() bool { return p != nil && p.omits(p.WhereReads...) > notInSchema }

// mayPass reports whether any of the values that are left out would let a row pass the input's Where.
func (p *patcher) mayPass(values []crdt.Value) bool {
	p.truths = p.truths[:0]
	for _, c := range p.Conditions {
		truth := crdt.Bool(!c.Negated)
		if p.omits(p.Reads[c.Item]...) <= notInSchema {
			truth = plan.Outcome(c.Program.Eval(values))
		}
		p.truths = append(p.truths, truth)
	}
	v, err := p.Where.Eval(p.truths)
	return err != nil || v == crdt.Bool(true)
}

// omit notes that the evaluator's row has no value for a field, in any of the forms in which the job reads it.
func (k *Evaluator) omit(field int, why omission) {
	for i, f := range k.input.Fields {
		if !k.patcher.Omissible[i] || f.Column() != k.input.Fields[field].Name {
			continue
		}
		k.patcher.omitted[i], k.patcher.any = why, true
		if why == unchanged {
			k.row.Values[i], k.row.States[i] = crdt.Null(), decode.Present
		}
	}
}

// omitArray omits an array whose null may mean that it is unchanged, which it does in a column that has no nulls. It reports whether
// the table can keep the array.
func (k *Evaluator) omitArray(field int) bool {
	switch {
	case k.patcher == nil || !slices.Contains(k.patcher.Arrays, field):
		return false
	case slices.Contains(k.input.NotNull, field):
		k.omit(field, unchanged)
	default:
		k.omit(field, nullArray)
	}
	return true
}

// findMissing omits the fields that the record's schema can't give, unless the job takes another one in their place.
func (k *Evaluator) findMissing(w *view.Writer) {
	for i := 0; w != nil && i < len(w.Fields); i++ {
		f := &w.Fields[i]
		nulled := k.row.States[f.Field] == decode.Misfit && k.row.Values[f.Field].IsNull()
		switch {
		case f.Member != nil || f.Replaced:
		case nulled:
			k.omit(f.Field, mistyped)
		case w.Lacks(i, k.row.States):
			k.omit(f.Field, notInSchema)
		}
	}
}

// addPatch gives a version whose values are kept its operands and gaps. It returns why the record is invalid, or nothing.
func (k *Evaluator) addPatch(l *Result) (reason string) {
	of := k.patcher
	if of == nil || (!of.any && len(of.Reads) == len(of.Kept)) {
		return ""
	}
	p := &of.patch
	p.Items, p.Operands, p.Gaps = append(p.Items[:0], l.Args...), len(of.Reads)-len(of.Kept), p.Gaps[:0]
	for _, f := range of.Operands {
		v := k.row.Values[f]
		if v.Kind() == crdt.KindBig {
			if of.any && v.IsUnusable() {
				return k.input.Fields[f].Name + " holds " + v.Text()
			}
			v, _ = crdt.ParseDecimal(v.Text()) // null if it is unusable
		}
		p.Items = append(p.Items, expr.Item(v))
	}
	for _, f := range of.WhereReads {
		if v := k.row.Values[f]; v.IsUnusable() && of.defersWhere() {
			return k.input.Fields[f].Name + " holds " + v.Text()
		}
	}
	for _, c := range of.Conditions {
		p.Items = append(p.Items, plan.Outcome(c.Program.Eval(k.row.Values)))
	}
	for i, reads := range of.Reads {
		if why := of.omits(reads...); why != given && !of.Mixed[i] {
			p.Gaps = append(p.Gaps, crdt.Gap{Item: i, Optional: why != unchanged, Doubtful: why == nullArray, Fallback: p.Items[i]})
		}
	}
	switch reason = k.checkSize(p.Items); {
	case reason == "":
		start := len(k.lists)
		k.lists = p.AppendHeader(k.lists)
		l.Version.Patch = k.lists[start:len(k.lists):len(k.lists)]
	case !of.any: // the row itself fits, and an update that needs its operands says that they are unknown
		return ""
	}
	return reason
}

// keepFiltered evaluates the items of a version that Where rejects; see plan.Patching.Withhold. The job has not asked for them, so nothing that fails is reported.
func (k *Evaluator) keepFiltered(l *Result) {
	if k.patcher == nil || !k.patcher.KeepsFiltered {
		return
	}
	for i, p := range k.keeper.kept {
		l.Args[i] = k.valueOrNull(p)
	}
	l.Version.Filtered = k.checkSize(l.Args) == "" && k.addPatch(l) == ""
}

func (k *Evaluator) valueOrNull(p *expr.Program) crdt.Value {
	v, err := k.value(p)
	if err != nil {
		return crdt.Null()
	}
	return v
}
