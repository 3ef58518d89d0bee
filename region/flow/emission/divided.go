package emission

import (
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

// After a switch of a global window, the sinks that append each row once get earlier rows from the replaced generation, and later ones
// from its successor (outbox.Share.ByTime). Both track all their rows, and each leaves the other's out where they would be written.
// The outlet's other sinks belong to the successor alone.

// dueOf returns the time by which generations divide the rows of a global window.
func dueOf(g *shard.OutletView, row *rows.Row) int64 {
	if g.Spec.TellsDue {
		return row.Due
	}
	return row.Time + 1
}

// writesTo reports whether a generation writes one of its rows to a kind of sink. late is as in outbox.Share.Appends.
func writesTo(g *shard.OutletView, sink sinks.Traits, row *rows.Row, late bool) bool {
	if sink.Once {
		return g.Outbox.Share.Appends(dueOf(g, row), late)
	}
	return !g.Outbox.Share.OnlyAppends()
}

// leaveToSiblings keeps a row from the sinks that get it from another generation, and reports whether any sink is left. A row that is
// gone has no time, so it goes by the version that the sink has, which may be nil.
func (w *writer) leaveToSiblings(row, old *rows.Row) (sends bool) {
	if !w.g.Outbox.Share.ByTime() || w.fills {
		return true
	}
	dated := row
	if row.Hidden && old != nil {
		dated = old
	}
	for place, sink := range w.g.Plan.Emit.SinksOf(w.g.Outbox.Outlet) {
		if !writesTo(w.g, sinks.TraitsOf(sink), dated, w.origin == fromMarks) {
			row.Intact |= 1 << place
		}
	}
	return !isIntact(w.g, row)
}
