package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/internal/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// An upsert topic gets no record for a row whose columns have not changed. A batch that lacks the view of the last batch, as after a
// restart, can't tell which rows those are. It compares its rows with the last records in the topic instead.

// errUpsertsUnread ends the first try of such a batch, before it has written anything.
var errUpsertsUnread = errors.New("the sink's upsert topic must be read back first, to tell which rows have changed; this happens automatically")

// upserted is what the upsert topics of an outlet held before one batch. It lives in one leader.
type upserted struct {
	batch  uint64
	stage  *plan.Stage
	tries  int // to read them, that have failed
	read   bool
	topics []indexedTopic // that could be read
}

func skipsUnchanged(sink job.Sink) bool { return sinks.TraitsOf(sink).SkipsUnchanged }

// askForUpserts makes the open batch wait for the topics to be read, unless the batch before has lacked its view too. The views then
// don't fit into memory, and a read for each batch would slow down a sink that is already behind.
func (r *runner) askForUpserts(g *shard.OutletView) {
	batch := g.Outbox.Last
	r.upserted = &upserted{batch: batch, stage: g.Spec, read: r.viewless != 0 && r.viewless+1 == batch}
	r.viewless = batch
}

// dropUpserted forgets what the topics hold.
func (r *runner) dropUpserted() {
	if r.upserted != nil {
		closeTopics(r.upserted.topics)
		r.upserted = nil
	}
}

// mustReadUpserts reports whether the open batch waits for the topics to be read. The end of that batch outdates the read.
func (r *runner) mustReadUpserts(g *shard.OutletView) bool {
	if u := r.upserted; u != nil && (g.Outbox.Open == nil || g.Outbox.Last != u.batch || g.Spec != u.stage) {
		r.dropUpserted()
	}
	return r.upserted != nil && !r.upserted.read
}

// readUpserts reads the topics, which no earlier writer can change any more. A repeated upsert does less harm than a sink that waits
// forever, so it leaves out a topic that takes rows and can't be read.
func (r *runner) readUpserts(ctx context.Context, g *shard.OutletView) error {
	r.setWaitReason(errReadingTopic)
	u := r.upserted
	var topics []indexedTopic
	for place, sink := range g.Plan.Emit.SinksOf(r.sink) {
		if !skipsUnchanged(sink) {
			continue
		}
		topic, err := r.indexTopic(ctx, g, place, asLastRecord)
		switch {
		case err == nil:
			topics = append(topics, topic)
		case errors.Is(err, emit.ErrUnreadable) || u.tries >= maxTries:
			r.logger.Warn("an upsert topic can't be read, so it may get records for unchanged rows", "job", g.Name, "error", err)
		default:
			closeTopics(topics)
			if down := r.write(ctx, r.cursor); down != nil { // a sink that is down is not unreadable
				return down
			}
			u.tries++
			return fmt.Errorf("%w: %w", errReadingTopic, err)
		}
	}
	u.topics, u.read = topics, true
	r.setWaitReason(nil)
	return nil
}

// asLastRecord returns what the index keeps of the last record of a key, or nil.
func asLastRecord(e repair.Entry) *repair.Entry {
	if e.Kind == repair.Sweep {
		return nil
	}
	return &e
}

// lacksUpserts reports whether the batch can't tell which of its rows an upsert topic has already.
func (w *writer) lacksUpserts() bool {
	return !w.past.Exact && w.upserted == nil && slices.ContainsFunc(w.g.Plan.Emit.SinksOf(w.g.Outbox.Outlet), skipsUnchanged)
}

// skipUpserted keeps a row from the upsert topics whose last record of its key says the same.
func (w *writer) skipUpserted(row *job.Row) error {
	if w.upserted == nil {
		return nil
	}
	for _, t := range w.upserted.topics {
		same, err := t.endsWith(w.ctx, row)
		if err != nil {
			return err
		}
		if same {
			row.Intact |= 1 << t.place
		}
	}
	return nil
}

// endsWith reports whether an upsert topic's last record of a row says the same as the row. Without any record, a row that is gone still
// needs its tombstone: consumers may have read a record that the topic's retention has dropped.
func (t indexedTopic) endsWith(ctx context.Context, row *job.Row) (bool, error) {
	held, err := t.index.Find(nameOf(row), repair.Version)
	switch {
	case err != nil:
		return false, err
	case row.Hidden && held == nil:
		tombstone, err := t.index.Find(nameOf(row), repair.Retraction)
		return tombstone != nil, err
	case row.Hidden || held == nil || held.Sum == 0 || (row.Complete && held.Flags&repair.Final == 0):
		return false, nil
	}
	expected, err := t.target.Expect(ctx, []job.Row{*row})
	return err == nil && held.Sum == expected[0].Sum && held.Timestamp == expected[0].Timestamp, err
}
