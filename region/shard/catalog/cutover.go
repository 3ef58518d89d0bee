package catalog

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// Cutover says at which offset of each partition a generation takes over from the one before it.
type Cutover struct {
	Generation crdt.GenerationID
	Offsets    Offsets // the generation has all of a partition that is not listed

	// Only a switch sets the rest.
	Before    Timeline          // which generations have the rows of the earlier records
	Until     int64             // the end of the last window of those rows
	Held      crdt.GenerationID // the At of the Lineage under whose hold the regions have reported the offsets
	SameNames bool              // both generations have the same plan.Provenance
}

// LastCutover is the boundary of an undo that gives back all records from the last cutover on.
const LastCutover = NextWindow - 1

func (c Cutover) equal(o Cutover) bool {
	return c.Held == o.Held && slices.Equal(c.Before, o.Before) && slices.Equal(c.Offsets, o.Offsets)
}

func appendCutovers(b []byte, list []Cutover) []byte {
	return wire.AppendList(b, list, func(c Cutover, b []byte) []byte {
		b = c.Offsets.AppendTo(append(b, c.Generation[:]...))
		b = binary.AppendVarint(c.Before.AppendTo(b), c.Until)
		return wire.AppendBool(append(b, c.Held[:]...), c.SameNames)
	})
}

func (r *Reader) cutovers() []Cutover {
	return wire.List(&r.Reader, MaxSegments, func() Cutover {
		return Cutover{Generation: r.Take16(), Offsets: r.Offsets(), Before: r.Timeline(), Until: r.Varint(), Held: r.Take16(), SameNames: r.Bool()}
	}, nil)
}

// hasOffsetSwitches reports whether a field is set that only switches by offset need.
func (l Lineage) hasOffsetSwitches() bool {
	seeks := slices.ContainsFunc(l.Generations, func(g Generation) bool { return g.Seek != 0 })
	return len(l.Cutovers) > 0 || seeks || (l.Hold != nil && l.Hold.ByOffset)
}

func (l Lineage) appendOffsetSwitches(b []byte) []byte {
	b = appendCutovers(b, l.Cutovers)
	for _, g := range l.Generations {
		b = binary.AppendVarint(b, g.Seek)
	}
	if l.Hold != nil {
		b = wire.AppendBool(b, l.Hold.ByOffset)
	}
	return b
}

func (r *Reader) offsetSwitches(l *Lineage) {
	l.Cutovers = r.cutovers()
	for i := range l.Generations {
		l.Generations[i].Seek = r.Varint()
	}
	if l.Hold != nil {
		l.Hold.ByOffset = r.Bool()
	}
}
