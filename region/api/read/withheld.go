package read

import (
	"google.golang.org/grpc/codes"

	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// reasonWithheld is the ErrorDetail.reason of a read that selects a row which exceeds a limit.
const reasonWithheld = "withheld"

// errWithheld ends such a read. It does not name the row, whose key may have columns that the job does not give out.
func errWithheld(g *shard.StageView, limit rows.Caveat) error {
	return router.WithReason(codes.FailedPrecondition, reasonWithheld,
		"job %s withholds rows that this read may select, because %v. `watershed job show %[1]s` names a row", g.Plan.Name, limit)
}

// checkInput fails if rows are withheld from the stage that g shows, in windows of the segment. Nothing tells which keys lack them.
func (x *segment) checkInput(g *shard.StageView) error {
	if g == nil || g.Spec.Stored != nil {
		return nil
	}
	if limit, lacks := g.Lacks(x.span(g).From); lacks {
		return errWithheld(g, limit)
	}
	return nil
}

// checkRow fails if the segment may select a withheld row of the stage that g shows, or of its Source.
func (x *segment) checkRow(g *shard.StageView, row rows.Withheld) error {
	if span := x.span(g); row.End <= span.From || row.End > span.To {
		return nil
	}
	if x.shape == nil && g.Spec.Computed == nil {
		if values, err := g.Spec.DecodeKey(row.Key); err == nil && len(values) == len(g.Spec.Key) {
			public := rowid.NewMask(g.Spec, g.Secret).Key(&rows.Row{Key: row.Key, KeyValues: values})
			if !x.wantsKey(&rows.Row{KeyValues: public}) {
				return nil
			}
		}
	}
	return errWithheld(g, row.Limit)
}

func lacksRows(g *shard.StageView) bool {
	_, lacks := g.Lacks(g.Horizon)
	return lacks
}

// failWithheld ends the watches that select withheld rows: those of earlier stages, and those that a read of g comes across.
func (f *broadcast) failWithheld(g *shard.StageView) {
	fail := func(check func(*segment) error) {
		f.each(func(w *watch) {
			if err := check(w.segment); err != nil {
				w.fail(err)
			}
		})
	}
	if lacksRows(g) {
		fail(func(x *segment) error { return x.checkInput(g) })
	}
	g.Withholds = func(row rows.Withheld) { fail(func(x *segment) error { return x.checkRow(g, row) }) }
}
