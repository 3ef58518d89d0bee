package rows

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/record"
)

// Patcher computes what a worker could not, for the versions of a table that leave fields out. It is not safe for concurrent use.
type Patcher struct {
	stage  *plan.Stage
	input  int
	plan   *plan.Patching // nil until a version needs it
	patch  crdt.Patch
	fields []crdt.Value
	truths []crdt.Value // of the filter's conditions
}

// NewPatcher returns the Patcher of one of a stage's inputs.
func NewPatcher(stage *plan.Stage, input int) Patcher { return Patcher{stage: stage, input: input} }

// Certainty says how far a version's final values are known.
type Certainty uint8

// The certainties.
const (
	Known Certainty = iota
	// Assumed says that the filter reads a value from before a changed job stored it, and so keeps its last outcome.
	Assumed
	// Unknown says that the version leaves out a value which the row or its filter needs, and which no earlier one tells.
	Unknown
	// Failed says that an expression or the filter fails for the version; see plan.Input.MarksFailures.
	Failed
)

// Resolve makes a version's cell a plain one with its final values, or a delete if the input's Where rejects these.
func (p *Patcher) Resolve(c *record.Cell) (_ Certainty, err error) {
	if c.Patch == nil || Deletes(c) {
		c.Patch = nil
		return Known, nil
	}
	err = c.ReadPatch(&p.patch)
	c.Patch = nil
	if err != nil || len(p.patch.Gaps) == 0 {
		return Known, err
	}
	if p.patch.Failed() {
		return Failed, nil
	}
	if err := p.loadFields(); err != nil {
		return Known, err
	}
	accepted, certainty := p.accepts()
	if !accepted {
		MakeDelete(c)
		return certainty, nil
	}
	if slices.ContainsFunc(p.patch.Gaps, p.isUnknown) {
		certainty = Unknown
	}
	for i, kept := range p.plan.Kept {
		if !p.plan.Mixed[i] || !p.hasGap(p.plan.Reads[i]) {
			continue
		}
		v, err := kept.Eval(p.fields)
		if err != nil || v.Kind() == crdt.KindBig {
			v, certainty = crdt.Null(), p.afterFailure(certainty)
		}
		p.patch.Items[i] = expr.Item(v)
	}
	c.Values = crdt.AppendValues(nil, p.patch.Values()...)
	return certainty, nil
}

// isUnknown reports whether a gap's item is. A doubtful one is known only if its arrays were null, so that both readings agree.
func (p *Patcher) isUnknown(g crdt.Gap) bool {
	if !g.Doubtful {
		return !g.Filled && !g.Optional
	}
	return slices.ContainsFunc(p.plan.Reads[g.Item], func(f int) bool {
		array := p.patch.Gap(p.plan.ItemOf[f])
		return array != nil && array.Doubtful && (!array.Filled || !p.fields[f].IsNull())
	})
}

// accepts evaluates the input's Where, unless the worker could.
func (p *Patcher) accepts() (accepted bool, certainty Certainty) {
	if !slices.ContainsFunc(p.plan.Conditions, func(c plan.Condition) bool { return p.patch.Gap(c.Item) != nil }) {
		return true, Known
	}
	p.truths = p.truths[:0]
	for _, c := range p.plan.Conditions {
		truth, assumed := plan.Truth(p.patch.Items[c.Item])
		switch gap, reads := p.patch.Gap(c.Item), p.plan.Reads[c.Item]; {
		case gap == nil:
		case p.isUnknown(*gap), c.Joint && !gap.Optional && slices.ContainsFunc(reads, func(f int) bool { return p.plan.ItemOf[f] < 0 }):
			certainty = Unknown
		case gap.Filled && c.Joint:
			if assumed = slices.ContainsFunc(reads, p.lacks); !assumed {
				truth = plan.Outcome(c.Program.Eval(p.fields))
			}
		}
		p.truths = append(p.truths, truth)
		if assumed {
			certainty = max(certainty, Assumed)
		}
	}
	v, err := p.plan.Where.Eval(p.truths)
	if err != nil {
		certainty = p.afterFailure(certainty)
	}
	return err == nil && v == crdt.Bool(true), certainty
}

// lacks reports whether a field's value is unknown. An inherited null may be from before the job stored the field.
func (p *Patcher) lacks(field int) bool {
	item := p.plan.ItemOf[field]
	gap := p.patch.Gap(item)
	return item < 0 || (gap != nil && !gap.Doubtful && p.fields[field].IsNull())
}

// loadFields sets the fields that are among the patch's items.
func (p *Patcher) loadFields() error {
	if p.plan == nil {
		p.plan = p.stage.Patching(p.input)
	}
	if p.plan == nil || len(p.plan.Reads) != len(p.patch.Items) {
		return fmt.Errorf("%w: corrupt job state: a partial update of a table's row does not match the job's columns. Check the job with `watershed audit JOB --recount`", crdt.ErrEncoding)
	}
	p.fields = append(p.fields[:0], make([]crdt.Value, len(p.plan.ItemOf))...)
	for f, item := range p.plan.ItemOf {
		if item >= 0 {
			p.fields[f] = p.patch.Items[item]
		}
	}
	return nil
}

func (p *Patcher) hasGap(fields []int) bool {
	return slices.ContainsFunc(fields, func(f int) bool { return p.patch.Gap(p.plan.ItemOf[f]) != nil })
}

// afterFailure returns the certainty of a version for which an expression has failed. An unknown value may be the cause.
func (p *Patcher) afterFailure(before Certainty) Certainty {
	if before == Unknown || !p.stage.Inputs[p.input].MarksFailures {
		return before
	}
	return Failed
}

// resolveIn is Resolve for a row of one of a span's windows, which has a key. A version that is Unknown or Failed is withheld, and becomes a delete.
func (p *Patcher) resolveIn(span *Span, key []byte, end int64, c *record.Cell) (withheld bool, _ error) {
	if c.Patch == nil {
		return false, nil
	}
	certainty, err := p.Resolve(c)
	switch certainty {
	case Assumed:
		span.Note(AssumedFilter, end)
	case Unknown:
		MakeDelete(c)
		span.Withhold(Withheld{Key: key, End: end, Limit: UnknownValue})
	case Failed:
		MakeDelete(c)
		span.Withhold(Withheld{Key: key, End: end, Limit: FailedExpression})
	}
	return certainty >= Unknown, err
}

// inherit fills the gaps of a version from an earlier one. With onlyOpen, those that are closed stay as they are. A damaged cell is left to
// whoever makes its row.
func inherit(c, earlier *record.Cell, onlyOpen bool) {
	if c.Patch == nil {
		return
	}
	var own, other crdt.Patch
	if c.ReadPatch(&own) != nil || len(own.Gaps) == 0 || earlier.ReadPatch(&other) != nil {
		return
	}
	changed := false
	for i := range own.Gaps {
		if g := &own.Gaps[i]; !onlyOpen || !g.Closed {
			changed = own.Inherit(g, &other) || changed
		}
	}
	if changed {
		c.SetPatch(&own)
	}
}

// openGaps follows the items that a lookup's version still lacks, on a walk through the older versions of its row.
type openGaps struct {
	items   []int
	scratch crdt.Patch
}

// begin takes the version itself.
func (o *openGaps) begin(c *record.Cell) {
	o.items = nil
	if c.Patch != nil && c.ReadPatch(&o.scratch) == nil {
		o.items = o.scratch.Open()
	}
}

// closeWith takes the next older version, and reports whether it closes a gap.
func (o *openGaps) closeWith(c *record.Cell) bool {
	before := len(o.items)
	if c.ReadPatch(&o.scratch) == nil {
		o.items = slices.DeleteFunc(o.items, func(item int) bool {
			g := o.scratch.Gap(item)
			return g == nil || g.Closed
		})
	}
	return len(o.items) < before
}
