package feeding

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// withholding is what a round knows of the rows that exceed a limit; see region/shard/withheld/DESIGN.md.
type withholding struct {
	told  shard.Withheld // what any shard knew before the round
	still shard.Suspects // what is left of that in the round's view
	found shard.Suspects // among the rows that the round has read
}

// recheck finds out whether the rows that earlier rounds have withheld still are.
func (r *round) recheck() (err error) {
	w := &r.withholding
	r.g.Withholds = w.found.Add
	for _, t := range r.targets {
		w.told = w.told.With(t.withheld)
	}
	if r.suspects.Withheld != w.told { // another leader or a failed round has found them
		r.suspects = shard.Suspects{Withheld: w.told}
	}
	read := 0
	w.still, err = r.snap.Recheck(r.g.StageView, []plan.Edge{r.g.Edge(r.edge)}, r.suspects, func() error {
		if read++; read%rowsPerStep == 0 {
			r.release()
			r.steps.Step()
		}
		return r.ctx.Err()
	})
	if err != nil {
		return fmt.Errorf("check whether rows still exceed a limit: %w", err)
	}
	return nil
}

// tellWithheld sets what the next Feeds say of withheld rows. Only the last one clears any, since a shard has all other rows only then.
func (r *round) tellWithheld(last bool) {
	if r.snap.Format < format.Newest {
		return
	}
	w := &r.withholding
	r.feed.Withheld = w.told.With(w.found.Withheld)
	if last {
		r.suspects = w.still.Merge(w.found)
		r.feed.Withheld = r.suspects.Withheld
	}
	r.feed.Blocks = r.feed.Withheld.Any && !r.g.Plan.Isolates(r.g.Edge(r.edge))
}
