package feeding

import "github.com/watershed-db/watershed/region/shard"

// retryInline is how many small rounds follow one that commands should have taken over, before they get another chance.
const retryInline = 16

// inlining is what a feeder knows of the commands that feed its edge themselves, which they do only while it has no open plan.
type inlining struct {
	counts bool   // rows is known
	rows   uint64 // that the stage on its own shard had taken from it at the last look
	skips  int    // small rounds until the next chance
}

// countInline gives the metrics the rows that commands have fed since the last look or round.
func (f *feeder) countInline(g *shard.OutletView) {
	rows := g.PassedFrom(f.edge, f.shards.Index(f.c.Replica.Config().Shard))
	if f.inline.counts && rows > f.inline.rows {
		f.series.rows.Add(float64(rows - f.inline.rows))
		f.inline.skips = 0
	}
	f.inline.counts, f.inline.rows = true, rows
}

// leavesToCommands reports whether a round's plan is closed at once, since the next change is likely to be fed inline then.
func (f *feeder) leavesToCommands(r *round) bool {
	if !r.g.FeedsInline(f.edge) || r.g.Outbox.Pending > shard.MaxInlineSlots || r.read > shard.MaxInlineRows {
		return false
	}
	if f.inline.skips > 0 {
		f.inline.skips--
		return false
	}
	if r.g.Outbox.Pending > 0 {
		f.inline.skips = retryInline
	}
	return true
}
