package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/internal/repair"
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

// appended is what those topics of an outlet held when they were read. It lives in one leader, and must be closed.
type appended struct {
	asked  uint64 // of the pending repair at that time
	stage  *plan.Stage
	topics []indexedTopic // that may be read
	last   windowsUpTo    // that they have rows of

	// vanished has the rows that have vanished since. They may have been appended after the read, or never, so only another read tells.
	vanished *nameSet
}

// dropAppended forgets what the topics hold.
func (r *runner) dropAppended() {
	if r.appended != nil {
		closeTopics(r.appended.topics)
		r.appended = nil
	}
}

// mustReadTopics reports whether no row is to be sent before the topics are read. A new repair outdates a read: the topic may have lost
// rows, or the outbox may have forgotten those that it has sent since.
func (r *runner) mustReadTopics(g *shard.OutletView) bool {
	pending := &g.Outbox.PendingRepair
	if a := r.appended; a != nil && (pending.Asked > a.asked || g.Spec != a.stage || a.vanished.isFull()) {
		r.dropAppended()
	}
	return r.appended == nil && looksUp(g) && (pending.Lacks() || r.batchNeedsTopics)
}

// readTopics reads the topics, which no earlier writer can change any more. It writes the cursor before the repair can end, since
// from then on only the cursor tells the next leader to read them too.
func (r *runner) readTopics(ctx context.Context, g *shard.OutletView) error {
	r.setWaitReason(errReadingTopic)
	a := &appended{asked: g.Outbox.PendingRepair.Asked, stage: g.Spec, vanished: newNameSet(0)}
	var err error
	for place, sink := range g.Plan.Emit.SinksOf(r.sink) {
		if err != nil || !sinks.TraitsOf(sink).Once {
			continue
		}
		if err = r.readTopic(ctx, g, place, a); errors.Is(err, emit.ErrUnreadable) {
			r.logger.Warn("a topic can't be read, so it may get rows twice", "job", g.Name, "error", err)
			err = nil
		}
	}
	if c := r.cursor; err == nil && g.Outbox.PendingRepair.Lacks() && a.last > c.Unaccounted {
		c.Unaccounted = a.last
		err = r.write(ctx, c)
	}
	if err != nil {
		closeTopics(a.topics)
		return fmt.Errorf("%w: %w", errReadingTopic, err)
	}
	r.appended, r.batchNeedsTopics = a, false
	r.setWaitReason(nil)
	return nil
}

func (r *runner) readTopic(ctx context.Context, g *shard.OutletView, place int, a *appended) error {
	topic, err := r.indexTopic(ctx, g, place, func(e repair.Entry) *repair.Entry {
		if e.Kind != repair.Version {
			return nil
		}
		a.last = max(a.last, endingBy(e.End))
		return &e
	})
	if err == nil {
		a.topics = append(a.topics, topic)
	}
	return err
}

// writeBatch writes the rows of a batch, and reports whether it may be committed. Without an error, the topics have to be read first.
func (r *runner) writeBatch(w *writer, snap *shard.Snapshot) (written bool, err error) {
	w.g.Working = w.ctx.Err
	if looksUp(w.g) {
		if r.mustReadTopics(w.g) { // a repair was asked for since the step was chosen
			return false, nil
		}
		w.appended, w.doubtful, w.vanishing = r.appended, max(w.cursor.Unaccounted, w.cursor.Vanished), newNameSet(0)
	}
	if r.mustReadUpserts(w.g) {
		return false, nil
	}
	w.upserted = r.upserted
	err = w.writeRows(snap)
	if errors.Is(err, errUpsertsUnread) {
		r.askForUpserts(w.g)
		return false, nil
	}
	if err == nil {
		if w.appended != nil {
			w.appended.vanished.merge(w.vanishing)
		}
		return true, nil
	}
	r.retracted = nil // it has those of this batch
	r.outlet.Close()
	if errors.Is(err, errTopicUnread) {
		r.dropAppended()
		r.batchNeedsTopics = true
		return false, nil
	}
	return false, err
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
			w.cursor.Vanished = max(w.cursor.Vanished, endingBy(row.End))
			w.vanishing.add(nameOf(row))
		case !row.Hidden && row.Change == rows.Added && w.doubtful.has(row.End):
			if err := w.lookUp(row); err != nil {
				return err
			}
		}
	}
	w.rows = slices.DeleteFunc(w.rows, func(row job.Row) bool { return isIntact(w.g, &row) })
	return nil
}

// lookUp makes a row that seems new a correction if the topics have it with other values, and else keeps it from those that have it.
func (w *writer) lookUp(row *job.Row) error {
	a, name := w.appended, nameOf(row)
	if a == nil {
		return errTopicUnread
	}
	var has, equal uint64
	lacks := false
	for _, t := range a.topics {
		held, err := t.index.Find(name, repair.Version)
		if err != nil {
			return err
		}
		if held == nil {
			lacks = true
			continue
		}
		expected, err := t.target.Expect(w.ctx, []job.Row{*row})
		if err != nil {
			return err
		}
		has |= 1 << t.place
		// A row that has vanished is a correction even with its first values, since the last word on it is that it is gone.
		if held.Sum != 0 && held.Sum == expected[0].Sum && !w.cursor.Vanished.has(row.End) {
			equal |= 1 << t.place
		}
	}
	switch {
	case lacks && a.vanished.has(&name):
		return errTopicUnread
	case lacks:
		row.Intact |= has
	case has != 0:
		row.Change = rows.Corrected
		row.Intact |= equal
	}
	return nil
}
