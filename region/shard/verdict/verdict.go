// Package verdict decides about records that crash their processor: how a case is decided, and which Advances a shard
// refuses for it. It is pure: the catalog keeps the verdicts, and region/jobs/workflow asks the regions.
package verdict

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Decide returns the finding of an open case. points are those of the source in every shard of every region, each read
// after the shard was told of the case. From then on no shard moves past the record by itself, so any caller at any time
// reaches the same finding.
func Decide(r *catalog.Catalog, v catalog.Verdict, points []crdt.Point) catalog.Finding {
	for _, p := range points {
		// A shard that has skipped more records than the catalog names was told of a decision that a later owner lacks.
		answered := p.Passed <= passedBelow(r.VerdictsOf(v.Generation), v.Generation, v.Source, p.Offset)
		if p.Offset > v.Offset && answered {
			return catalog.Dismissed
		}
	}
	return catalog.Passed
}

// of returns the part of a sorted list that is about one source.
func of(list []catalog.Verdict, id crdt.GenerationID, s crdt.Source) []catalog.Verdict {
	from, _ := slices.BinarySearchFunc(list, catalog.Verdict{Generation: id, Source: s}, catalog.CompareVerdicts)
	to := from
	for to < len(list) && list[to].Generation == id && list[to].Source == s {
		to++
	}
	return list[from:to]
}

// passedBelow counts the records of a source below an offset that are skipped.
func passedBelow(list []catalog.Verdict, id crdt.GenerationID, s crdt.Source, offset int64) (n uint32) {
	return uint32(lists.Count(of(list, id, s), func(v catalog.Verdict) bool { return v.Finding == catalog.Passed && v.Offset < offset }))
}

// Bars returns why a shard that was told t refuses a range of an Advance, or "".
func Bars(t *catalog.TellVerdicts, id crdt.GenerationID, x *crdt.Range) string {
	list := of(t.Verdicts, id, x.Source)
	for _, v := range list {
		if v.Finding == catalog.Open && x.From.Offset <= v.Offset && v.Offset < x.To.Offset {
			return "it goes over a record that the regions have yet to agree on"
		}
	}
	if x.To.Passed < passedBelow(list, id, x.Source, x.To.Offset) {
		return "it has an answer to a record that is passed over"
	}
	return ""
}
