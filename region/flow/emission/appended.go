package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// A topic that appends each row once may hold rows that its outbox does not account for: those from before the cursors went back, and
// those that have vanished since they were appended. A batch would take them for new ones. So the sink's cursor says in which windows
// that is possible, and there a batch looks each new row up in what the topic holds.

// errTopicUnread ends a batch that can't tell whether a row is new.
var errTopicUnread = errors.New("the sink's topic must be read back first, to tell which rows are new; this happens automatically")

// looksUp reports whether an outlet has such a topic. With a ttl, the name of a global row comes again as another row.
func looksUp(g *shard.OutletView) bool {
	return g.Delivery.Once && !(g.Plan.TTL > 0 && g.Spec.Window.Kind == keyspace.Global)
}

// appendIndex is the topicIndex of those topics. It serves many batches, since the outbox accounts for what they append.
type appendIndex struct {
	topicIndex
	asked uint64 // of the pending repair when it was loaded
	// unsure has the rows that have vanished since, and those that siblings have sent. They may have been appended after the read, or
	// never, so only another read tells.
	unsure *nameSet
	// forBatch is 0, or the number of the batch with contested rows that waits for its turn.
	forBatch uint64
}

func (a *appendIndex) drop() {
	a.topicIndex.drop()
	a.unsure, a.forBatch = nil, 0
}

// outdated reports whether the index can't be trusted any more. A new repair means that the topic may have lost rows, or that the
// outbox has forgotten some that it has appended since the read.
func (a *appendIndex) outdated(g *shard.OutletView) bool {
	return a.loaded && (g.Outbox.PendingRepair.Asked > a.asked || g.Spec != a.stage || a.unsure.isFull())
}

// due reports whether batches wait for the index. A repair of missing rows always needs it.
func (a *appendIndex) due(g *shard.OutletView) bool {
	return !a.loaded && looksUp(g) && (a.requested || g.Outbox.PendingRepair.Lacks())
}

// loadAppended loads the index. During a repair it also commits the topics' last window to the sink's cursor: once the repair has
// ended, nothing else tells the next leader that those windows need lookups.
func (r *runner) loadAppended(ctx context.Context, g *shard.OutletView) error {
	a := &r.appended
	a.asked, a.unsure = g.Outbox.PendingRepair.Asked, r.listen(g)
	var last windowsUpTo
	err := r.load(ctx, g, &a.topicIndex, indexRules{
		covers: func(sink sinks.Sink) bool { return sinks.TraitsOf(sink).Once },
		keeps: func(e *repair.Entry) bool {
			if e.Kind == repair.Version {
				last = max(last, endingBy(driftedEnd(g.Spec, e.End, 1)))
			}
			return e.Kind == repair.Version
		},
		alias:   func(e *repair.Entry) *repair.Entry { return aliasEntry(g.Spec, e) },
		warning: "a topic can't be read, so it may get rows twice",
	})
	c := r.cursor
	if err != nil || !g.Outbox.PendingRepair.Lacks() || last <= c.Unaccounted {
		return err
	}
	c.Unaccounted = last
	err = r.write(ctx, c)
	if err != nil {
		a.closeTopics()
		return fmt.Errorf("%w: %w", errReadingTopic, err)
	}
	return nil
}

// skipAppended keeps the gathered rows from the topics that have them already, and notes those that vanish.
func (w *writer) skipAppended() error {
	if !looksUp(w.g) {
		return nil
	}
	for i := range w.rows {
		switch row := &w.rows[i]; {
		case emit.IsSweep(row):
		case row.Hidden && row.Change == rows.Corrected:
			w.cursor.Vanished = max(w.cursor.Vanished, endingBy(driftedEnd(w.g.Spec, row.End, 1)))
			w.vanishing.add(identityOf(w.g.Spec, row))
		case !row.Hidden && row.Change == rows.Added && w.doubtful.has(row.End):
			if _, err := w.lookUp(row); err != nil {
				return err
			}
		}
	}
	w.rows = slices.DeleteFunc(w.rows, func(row rows.Row) bool { return isIntact(w.g, &row) })
	return nil
}

// lookUp makes a row that seems new a correction if the topics have it with other values, and else keeps it from those that have it.
// It reports whether any has it.
func (w *writer) lookUp(row *rows.Row) (found bool, _ error) {
	a, name := w.appended, identityOf(w.g.Spec, row)
	if !a.loaded {
		return false, errTopicUnread
	}
	var has, equal uint64
	lacks := false
	for _, t := range a.topics {
		held, err := w.findAppended(t.index, row)
		if err != nil {
			return false, err
		}
		if held == nil {
			lacks = true
			continue
		}
		expected, err := t.target.Expect(w.ctx, []rows.Row{*row})
		if err != nil {
			return false, err
		}
		has |= 1 << t.place
		// A row that has vanished is a correction even with its first values, since the last word on it is that it is gone.
		if held.Sum != 0 && held.Sum == expected[0].Sum && !w.cursor.Vanished.has(row.End) {
			equal |= 1 << t.place
		}
	}
	switch {
	case lacks && a.unsure.has(&name):
		return false, errTopicUnread
	case lacks:
		row.Intact |= has
	case has != 0:
		row.Change = rows.Corrected
		row.Intact |= equal
	}
	return has != 0, nil
}
