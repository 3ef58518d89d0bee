package read

import (
	"slices"

	"github.com/watershed-db/watershed/processor/rows"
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
