package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/expr"
)

// PatchesPin is pinned by a job whose tables keep the values that an update leaves out.
const PatchesPin = "patches"

// LargeRowsPin is pinned by a job whose rows may have expr.MaxLargeValue bytes.
const LargeRowsPin = "large_rows"

// MayPatch reports whether the input is a table whose updates may leave values out.
func MayPatch(in Input) bool {
	return HasOwnTimes(&in) && (in.Envelope == Debezium || in.Envelope == Upsert) && in.Format != recordformat.CSV
}

// Patching says what the versions of a table keep, so that an update may leave fields out (crdt.Patch). Their items are the values of
// Kept, and then those of Operands.
//
// An expression over one field is unchanged if that field is. One over several, and Where, have to be computed again, from their fields.
type Patching struct {
	Kept     []*expr.Program
	Operands []int // the Fields that are needed for that, unless they are among Kept
	// Reads has by item the Fields that it is made of, and WhereReads those of Where.
	Reads      [][]int
	WhereReads []int
	Mixed      []bool // by item: it reads several fields
	Omissible  []bool // by field
	ItemOf     []int  // by field: the item that is its value, or -1
	// KeepsFiltered says that a version which Where rejects keeps its items, since a later one may pass, and need them.
	KeepsFiltered bool
}

// Patching returns nil for an input that has no Patches.
func (s *Stage) Patching(input int) *Patching {
	if input >= len(s.Inputs) || !s.Inputs[input].Patches {
		return nil
	}
	in := &s.Inputs[input]
	p := &Patching{Kept: s.Selection().Kept[input], Omissible: in.omissible(), ItemOf: slices.Repeat([]int{-1}, len(in.Fields))}
	var needed []int
	need := func(fields []int) {
		if slices.ContainsFunc(fields, func(f int) bool { return p.Omissible[f] }) {
			needed = append(needed, fields...)
		}
	}
	for i, kept := range p.Kept {
		reads := expr.Slots(kept)
		mixed := slices.ContainsFunc(reads, func(f int) bool { return in.Fields[f].Column() != in.Fields[reads[0]].Column() })
		p.Reads, p.Mixed = append(p.Reads, reads), append(p.Mixed, mixed)
		if f, bare := kept.Bare(); bare {
			p.ItemOf[f] = i
		} else if mixed {
			need(reads)
		}
	}
	if in.Where != nil {
		p.WhereReads = expr.Slots(in.Where)
		need(p.WhereReads)
		p.KeepsFiltered = in.Envelope == Debezium && in.KeepsDeletes
	}
	for _, f := range needed {
		if p.ItemOf[f] < 0 {
			p.ItemOf[f] = len(p.Reads)
			p.Operands, p.Reads, p.Mixed = append(p.Operands, f), append(p.Reads, []int{f}), append(p.Mixed, false)
		}
	}
	return p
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
