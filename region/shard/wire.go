package shard

import (
	"encoding/binary"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func appendUvarint(b []byte, u uint64) []byte { return binary.AppendUvarint(b, u) }

func appendVarint(b []byte, i int64) []byte { return binary.AppendVarint(b, i) }

func appendSourceMarks(b []byte, list []SourceMark) []byte {
	return wire.AppendList(b, list, func(sm SourceMark, b []byte) []byte {
		return catalog.AppendSourceMark(crdt.AppendSource(b, sm.Source), sm.Mark)
	})
}

// sortedPoints lists a frontier in source order.
func sortedPoints(f crdt.Frontier) []crdt.SourcePoint {
	list := make([]crdt.SourcePoint, 0, len(f))
	for s, p := range f {
		list = append(list, crdt.SourcePoint{Source: s, Point: p})
	}
	slices.SortFunc(list, func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) })
	return list
}

// readerOf returns a reader whose failures are ErrCommand.
func readerOf(b []byte) *catalog.Reader {
	return &catalog.Reader{Reader: wire.Reader{B: b, Base: ErrCommand}}
}

func readSourceMarks(r *catalog.Reader) []SourceMark {
	return wire.List(&r.Reader, catalog.MaxSources, func() SourceMark { return SourceMark{r.Source(), r.Mark()} },
		func(a, b SourceMark) int { return crdt.CompareSources(a.Source, b.Source) })
}
