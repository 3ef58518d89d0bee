package emission

import (
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// An upsert topic gets no record for a row whose columns have not changed. A batch that lacks the view of the last batch, as after a
// restart, can't tell which rows those are. It compares its rows with the last records in the topic instead.

// errUpsertsUnread ends the first try of such a batch, before it has written anything.
var errUpsertsUnread = errors.New("the sink's upsert topic must be read back first, to tell which rows have changed; this happens automatically")

// upsertIndex is the topicIndex of an outlet's upsert topics. It serves one batch, whose own snapshot serves the next.
type upsertIndex struct {
	topicIndex
	batch uint64 // the last one that has requested it, or 0
}

// upsertRules make the index optional, since a repeated upsert does less harm than a sink that waits forever.
var upsertRules = indexRules{
	covers:   skipsUnchanged,
	keeps:    func(e *repair.Entry) bool { return e.Kind != repair.Sweep },
	optional: true,
	warning:  "an upsert topic can't be read, so it may get records for unchanged rows",
}

func skipsUnchanged(sink sinks.Sink) bool { return sinks.TraitsOf(sink).SkipsUnchanged }

// requestFor requests the index for the open batch. If the previous batch needed it too, snapshots don't fit into memory, and a read
// for every batch would slow down a sink that is already behind. The batch then gets an empty index.
func (u *upsertIndex) requestFor(g *shard.OutletView) {
	u.request(g)
	u.loaded = u.batch != 0 && u.batch+1 == g.Outbox.Last
	u.batch = g.Outbox.Last
}

func (u *upsertIndex) outdated(g *shard.OutletView) bool {
	return g.Outbox.Open == nil || g.Outbox.Last != u.batch || g.Spec != u.stage
}

// lacksUpserts reports whether the batch can't tell which of its rows an upsert topic has already.
func (w *writer) lacksUpserts() bool {
	return !w.past.Exact && !w.upserted.loaded && slices.ContainsFunc(w.g.Plan.Emit.SinksOf(w.g.Outbox.Outlet), skipsUnchanged)
}

// skipUpserted keeps a row from the upsert topics whose last record of its key says the same.
func (w *writer) skipUpserted(row *rows.Row) error {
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
func (t indexedTopic) endsWith(ctx context.Context, row *rows.Row) (bool, error) {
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
	expected, err := t.target.Expect(ctx, []rows.Row{*row})
	return err == nil && held.Sum == expected[0].Sum && held.Timestamp == expected[0].Timestamp, err
}
