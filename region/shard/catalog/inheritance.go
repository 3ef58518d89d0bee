package catalog

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Inheritance says how each input of a generation gets its state, given that of the generation which it is a CopyOf. A copy without one
// takes all state unchanged. Its lists are immutable.
type Inheritance struct {
	Generation crdt.GenerationID
	Inputs     []InheritedInput // for each of the plan's Sources
	// Copiers is empty unless an input is Converted. Cutover has the partitions of those that are Done.
	Copiers   []Copier
	Cutover   Offsets
	At        int64 // when the last of them was, in Unix milliseconds
	Additions []Addition
	// Starts has the offsets before which an input that reads its topic again needs no record, although Kafka has deleted some.
	Starts Offsets
}

// InheritedInput is how one input gets its state.
type InheritedInput struct {
	From int // the original's input, or plan.NoInput
	// Converted says that the state is not what the input would make of the log itself. So it evaluates records only from the cutover on.
	Converted bool
}

// Copier is the one region that converts an origin's state. Two could not agree on a cutover while they are cut off from each other.
type Copier struct {
	Origin, By crdt.RegionID
	Done       bool
	// Lost says that no region has the converted state of some shard any more. If the Copier is still Done, it can't be converted again.
	// Otherwise its cutover is retracted, and nobody converts until every region knows that.
	Lost bool
	// Failures counts the stored records on which an expression of the new plan has failed.
	Failures uint64
}

// Addition is something that an input has computed only since a cutover.
type Addition struct {
	Input, Item int // see inherit.Addition
	What        string
	// Since and Cutover are zero if that is the generation's own cutover.
	Since   int64
	Cutover Offsets
}

// Bounds of an Inheritance.
const (
	MaxAdditions = 1024
	MaxWhat      = 512 // bytes
)

// InheritanceOf returns that of a generation, or the zero one.
func (l Lineage) InheritanceOf(id crdt.GenerationID) Inheritance {
	h, _ := lists.Find(l.Inheritances, func(h Inheritance) bool { return h.Generation == id })
	return h
}

// Inheritance returns that of a live generation, or the zero one.
func (r *Catalog) Inheritance(id crdt.GenerationID) Inheritance {
	return r.lineages[r.jobOf[id]].InheritanceOf(id)
}

// From returns for each input of a copy the input of its original whose state it takes, or plan.NoInput.
func (h Inheritance) From(p *plan.Plan) []int {
	if h.Inputs == nil {
		return lists.Map(p.Sources(), func(in plan.Input) int { return in.Index })
	}
	return lists.Map(h.Inputs, func(in InheritedInput) int { return in.From })
}

// Converts reports whether an input is Converted.
func (h Inheritance) Converts(input int) bool {
	return input < len(h.Inputs) && h.Inputs[input].Converted
}

// Stranded reports whether a generation can never read on from an offset: the records before its cutover need the plan of an original
// that was deleted. Only a region that has returned to older state is there.
func (l Lineage) Stranded(id crdt.GenerationID, source crdt.Source, offset int64) bool {
	return !l.HasOriginal(id) && offset < l.InheritanceOf(id).CutoverOf(source)
}

// CutoverOf returns the offset from which the generation evaluates the records of a source itself.
func (h Inheritance) CutoverOf(source crdt.Source) int64 {
	if !h.Converts(int(source.Input)) {
		return 0
	}
	offset, _ := h.Cutover.Of(source)
	return offset
}

// HasConverted reports whether the Cutover says that some records of an origin were converted.
func (h Inheritance) HasConverted(origin crdt.RegionID) bool {
	return slices.ContainsFunc(h.Cutover, func(at LogOffset) bool { return at.Log.Region == origin && at.Offset > 0 })
}

// CopierOf returns that of an origin. A region that was added later has nothing to copy, and so is Done.
func (h Inheritance) CopierOf(origin crdt.RegionID) Copier {
	if c, ok := lists.Find(h.Copiers, func(c Copier) bool { return c.Origin == origin }); ok {
		return c
	}
	return Copier{Origin: origin, By: origin, Done: true}
}

// Suffices reports whether a source that begins at an offset is known to lack nothing.
func (h Inheritance) Suffices(source crdt.Source, first int64) bool {
	start, ok := h.Starts.Of(source)
	return ok && first <= start
}

// DatedAdditions returns the Additions, each with its time and its cutover.
func (h Inheritance) DatedAdditions() []Addition {
	return lists.Map(h.Additions, func(a Addition) Addition {
		if a.Since == 0 {
			a.Since, a.Cutover = h.At, h.Cutover
		}
		return a
	})
}

// SetCopier replaces a generation's Copier of the same origin. The Lineage must be a clone.
func (l *Lineage) SetCopier(id crdt.GenerationID, c Copier) {
	for i, h := range l.Inheritances {
		if at := slices.Index(h.Copiers, h.CopierOf(c.Origin)); h.Generation == id && at >= 0 {
			l.Inheritances[i].Copiers = slices.Replace(slices.Clone(h.Copiers), at, at+1, c)
		}
	}
}

// CutOverCopy records a generation's cutover in a Copier's origin, and reports whether that was still its to do. The Lineage must be a clone.
func (l *Lineage) CutOverCopy(id crdt.GenerationID, c Copier, at Offsets, now int64) bool {
	before := l.InheritanceOf(id)
	if before.CopierOf(c.Origin) != (Copier{Origin: c.Origin, By: c.By}) {
		return false
	}
	c.Done = true
	l.SetCopier(id, c)
	cutover, since := before.Cutover.Max(at), max(before.At, now)
	for i := range l.Inheritances {
		h := &l.Inheritances[i]
		if h.Generation == id {
			h.Cutover, h.At = cutover, since
			continue
		}
		h.Additions = slices.Clone(h.Additions)
		for k := range h.Additions { // a later generation may have inherited additions with a cutover that has now moved
			if a := &h.Additions[k]; a.Since == before.At && slices.Equal(a.Cutover, before.Cutover) {
				a.Cutover, a.Since = cutover, since
			}
		}
	}
	return true
}

// Ancestor is a generation whose state another has converted.
type Ancestor struct {
	Entry     Entry // without a File if it was deleted
	Start     int64
	Successor Inheritance
}

// Ancestors returns the generation whose state one has converted, then the one whose state that has, and so on.
func (r *Catalog) Ancestors(id crdt.GenerationID) (all []Ancestor) {
	for h := r.Inheritance(id); len(h.Copiers) > 0 && len(all) < MaxGenerations; h = r.Inheritance(id) {
		id = r.Generation(id).CopyOf
		e, _ := r.LiveEntry(id)
		all = append(all, Ancestor{Entry: e, Start: r.Generation(id).Start, Successor: h})
	}
	return all
}

// Cutover returns the successor's by source, with those of the inputs that are Converted.
func (a Ancestor) Cutover() map[crdt.Source]int64 {
	cutover := map[crdt.Source]int64{}
	for input := range a.Successor.Inputs {
		for _, at := range a.Successor.Cutover {
			at.Log.Input = uint16(input)
			if a.Successor.Converts(input) {
				cutover[at.Log] = at.Offset
			}
		}
	}
	return cutover
}

// Predecessor returns that of a live generation's plan, or nil.
func (r *Catalog) Predecessor(inForce uint32, id crdt.GenerationID) (*plan.Predecessor, error) {
	return Predecessor(inForce, r.Ancestors(id))
}

// Predecessor returns the first of a generation's Ancestors as its plan needs it, or nil if it has none.
func Predecessor(inForce uint32, ancestors []Ancestor) (*plan.Predecessor, error) {
	if len(ancestors) == 0 {
		return nil, nil
	}
	a := ancestors[0]
	p := &plan.Predecessor{Inputs: a.Successor.From(nil), Cutover: a.Cutover()}
	if len(a.Entry.File) == 0 {
		return p, nil
	}
	loaded, err := job.LoadIn(inForce, a.Entry.Name, a.Entry.File, a.Entry.Pinned)
	if err != nil {
		return nil, err
	}
	earlier, err := Predecessor(inForce, ancestors[1:])
	p.Plan = loaded.From(a.Start).After(earlier)
	return p, err
}

// AppendAncestors appends what Predecessor needs of them.
func AppendAncestors(b []byte, ancestors []Ancestor) []byte {
	return wire.AppendList(b, ancestors, func(a Ancestor, b []byte) []byte {
		b = AppendPins(wire.AppendBytes(b, a.Entry.File), a.Entry.Pinned)
		return a.Successor.appendTo(binary.AppendVarint(b, a.Start))
	})
}

// Ancestors decodes what AppendAncestors wrote.
func (r *Reader) Ancestors() []Ancestor {
	return wire.List(&r.Reader, MaxGenerations, func() Ancestor {
		return Ancestor{Entry{Name: "job", File: r.Take(r.Size()), Pinned: r.Pins()}, r.Varint(), r.inheritance()}
	}, nil)
}

func (h Inheritance) appendTo(b []byte) []byte {
	b = wire.AppendList(append(b, h.Generation[:]...), h.Inputs, func(in InheritedInput, b []byte) []byte {
		return wire.AppendBool(binary.AppendVarint(b, int64(in.From)), in.Converted)
	})
	b = wire.AppendList(b, h.Copiers, func(c Copier, b []byte) []byte {
		b = wire.AppendBytes(wire.AppendBytes(b, c.Origin), c.By)
		return binary.AppendUvarint(wire.AppendBool(wire.AppendBool(b, c.Done), c.Lost), c.Failures)
	})
	b = binary.AppendVarint(h.Cutover.AppendTo(b), h.At)
	b = wire.AppendList(b, h.Additions, func(a Addition, b []byte) []byte {
		b = wire.AppendBytes(binary.AppendVarint(binary.AppendVarint(b, int64(a.Input)), int64(a.Item)), a.What)
		return a.Cutover.AppendTo(binary.AppendVarint(b, a.Since))
	})
	return h.Starts.AppendTo(b)
}

func (r *Reader) inheritance() (h Inheritance) {
	h.Generation = r.Take16()
	h.Inputs = wire.List(&r.Reader, math.MaxUint16, func() InheritedInput { return InheritedInput{r.index(), r.Bool()} }, nil)
	h.Copiers = wire.List(&r.Reader, math.MaxUint16, func() Copier { return Copier{r.Region(), r.Region(), r.Bool(), r.Bool(), r.Uvarint()} }, nil)
	h.Cutover, h.At = r.Offsets(), r.Varint()
	h.Additions = wire.List(&r.Reader, MaxAdditions, func() Addition {
		return Addition{r.index(), r.index(), r.Text(MaxWhat), r.Varint(), r.Offsets()}
	}, nil)
	h.Starts = r.Offsets()
	if len(h.Inputs) == 0 || slices.ContainsFunc(h.Additions, func(a Addition) bool { return a.Input < 0 || a.Input >= len(h.Inputs) }) {
		r.Fail("an inheritance lacks an input")
	}
	return h
}

// index takes a position in a list, or -1.
func (r *Reader) index() int {
	i := r.Varint()
	if i < -1 || i > math.MaxUint16 {
		r.Fail("%d is no index", i)
	}
	return int(i)
}
