package service

import (
	"slices"

	"github.com/watershed-db/watershed/processor/rows"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// cuts says which limits have cut the rows that a query reads in a snapshot: in earlier stages, and as far as it has read.
func (q *query) cuts(snap *shard.Snapshot) (texts []string) {
	for _, x := range q.segments {
		g := x.in(snap.State)
		if all := g.Inherited().With(snap.Found(g)); all != (shard.Caveats{}) {
			texts = appendCuts(texts, all.After(max(x.span(g).From, g.Horizon)))
		}
	}
	return texts
}

func appendCuts(texts []string, caveats []rows.Caveat) []string {
	for _, c := range caveats {
		if c.Cuts() && !slices.Contains(texts, c.String()) {
			texts = append(texts, c.String())
		}
	}
	return texts
}

// caveatWarnings tells of the caveats that the leaders of shards know, unless one of them has counted the rows.
func caveatWarnings(answers []*regionv1.StandResponse) (warnings []string) {
	var known, counted uint32
	for _, a := range answers {
		known |= a.GetCaveats()
		if a.GetOverflowed() > 0 {
			counted |= 1 << rows.TopKCut
		}
		if slices.ContainsFunc(a.GetLeftOut(), (*regionv1.LeftOutRows).GetCrowded) {
			counted |= 1 << rows.PairsCut
		}
	}
	for c := range rows.Caveat(rows.CaveatKinds) {
		if (known&^counted)&(1<<c) != 0 {
			warnings = append(warnings, c.String())
		}
	}
	return warnings
}
