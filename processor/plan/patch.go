package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/expr"
)

// MayPatch reports whether the input is a table whose updates may leave values out.
func MayPatch(in Input) bool {
	return HasOwnTimes(&in) && (in.Envelope == Debezium || in.Envelope == Upsert) && in.Format != recordformat.CSV
}

// Patching says what the versions of a table keep, so that an update may leave fields out (crdt.Patch). Their items are the values of
// Kept, then those of Operands, and then the outcomes of Conditions.
//
// An expression over one field is unchanged if that field is. One over several has to be computed again from its fields, and Where from
// its Conditions.
type Patching struct {
	Kept       []*expr.Program
	Operands   []int // the Fields that are needed for that, unless they are among Kept
	Arrays     []int // the Fields that may have doubtful gaps; see MayKeepArrays
	Conditions []Condition
	Where      *expr.Program // over the outcomes of Conditions; nil without any
	// Reads has by item the Fields that it is made of, and WhereReads those of the input's Where.
	Reads      [][]int
	WhereReads []int
	Mixed      []bool // by item: it is one of Kept, and reads several fields
	Omissible  []bool // by field
	ItemOf     []int  // by field: the item that is its value, or -1
	// MarksFiltered says that a version which Where rejects can be told from a delete. KeepsFiltered says that it also keeps its items,
	// since a later one may pass, and need them.
	MarksFiltered, KeepsFiltered bool
	// Withholds says that those items would leave their region, so that only what Withhold leaves of them is stored.
	Withholds bool
}

// Patching returns nil for an input that has no Patches.
func (s *Stage) Patching(input int) *Patching {
	if input >= len(s.Inputs) || !s.Inputs[input].Patches {
		return nil
	}
	in := &s.Inputs[input]
	p := &Patching{Kept: s.Selection().Kept[input], Omissible: in.omissible(), ItemOf: slices.Repeat([]int{-1}, len(in.Fields))}
	var needed []int
	for i, kept := range p.Kept {
		reads := expr.Slots(kept)
		mixed := in.spansColumns(reads)
		p.Reads, p.Mixed = append(p.Reads, reads), append(p.Mixed, mixed)
		if f, bare := kept.Bare(); bare {
			p.ItemOf[f] = i
		} else if mixed && p.mayOmit(reads) {
			needed = append(needed, reads...)
		}
	}
	for f := range in.Fields { // a reader must see whether it was null
		if MayKeepArrays(in) && in.Fields[f].LacksPlaceholder() && p.Omissible[f] {
			p.Arrays, needed = append(p.Arrays, f), append(needed, f)
		}
	}
	for _, f := range needed {
		if p.ItemOf[f] < 0 {
			p.ItemOf[f] = len(p.Reads)
			p.Operands, p.Reads, p.Mixed = append(p.Operands, f), append(p.Reads, []int{f}), append(p.Mixed, false)
		}
	}
	if in.Where != nil {
		p.WhereReads = expr.Slots(in.Where)
		p.MarksFiltered, p.KeepsFiltered = in.KeepsDeletes, in.KeepsDeletes && in.Envelope == Debezium
		p.Withholds = p.KeepsFiltered && !s.Plan.Scope.Regional
	}
	if p.mayOmit(p.WhereReads) {
		p.splitWhere(in)
	}
	return p
}

// Withhold takes the values out of a version that Where rejects, and leaves the outcomes of its conditions. Each value becomes a gap
// that the version itself closes, so a later one that needs it knows that it is lost. A value that the version leaves unchanged stays
// a gap, which a row that has passed before may fill.
func (p *Patching) Withhold(patch *crdt.Patch) {
	for item := range min(len(p.Kept)+len(p.Operands), len(patch.Items)) {
		at, isGap := slices.BinarySearchFunc(patch.Gaps, item, func(g crdt.Gap, item int) int { return g.Item - item })
		if isGap {
			continue
		}
		patch.Items[item] = crdt.Null()
		if p.mayOmit(p.Reads[item]) && !p.Mixed[item] {
			patch.Gaps = slices.Insert(patch.Gaps, at, crdt.Gap{Item: item, Closed: true, Time: patch.Time, Offset: patch.Offset})
		}
	}
}

func (p *Patching) mayOmit(fields []int) bool {
	return slices.ContainsFunc(fields, func(f int) bool { return p.Omissible[f] })
}

// spansColumns reports whether some fields belong to several columns.
func (in *Input) spansColumns(fields []int) bool {
	return slices.ContainsFunc(fields, func(f int) bool { return in.Fields[f].Column() != in.Fields[fields[0]].Column() })
}

// Column returns the name of the field, or of the one whose time it is.
func (f Field) Column() string { return strings.TrimPrefix(f.Name, TimePrefix) }

// FlattenedPrefix begins the names of the fields that Debezium adds to a row when it takes the envelope off.
const FlattenedPrefix = "__"

// omissible says by field whether an update may leave it out. It needs its key and its time.
func (in *Input) omissible() []bool {
	required := append(in.FieldsOfKey(), in.Time.Field)
	if in.Reading.Time != nil {
		required = append(required, expr.Slots(in.Reading.Time)...)
	}
	names := lists.Map(required, func(f int) string { return in.Fields[f].Column() })
	return lists.Map(in.Fields, func(f Field) bool {
		name := f.Column()
		ofRow := (f.Own == 0 || f.Own == OwnTime) && !strings.HasPrefix(name, "$") && !strings.HasPrefix(name, FlattenedPrefix)
		return ofRow && !slices.Contains(names, name) && in.Reading.InKey(name) == ""
	})
}

// AreAlternatives reports whether the job takes one of two fields where the other is null.
func AreAlternatives(in *Input, a, b int) bool {
	return slices.ContainsFunc(in.Alternatives, func(group []int) bool { return slices.Contains(group, a) && slices.Contains(group, b) })
}
