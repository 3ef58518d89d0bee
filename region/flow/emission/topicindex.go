package emission

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// errReadingTopic says why rows wait for a topic to be indexed.
var errReadingTopic = errors.New("rows are delayed while the sink's topic is read back, so that no row is written twice")

// indexedTopic is what one of an outlet's topics held of the shard's rows when it was read. It must be closed.
type indexedTopic struct {
	place  int // among the outlet's sinks
	index  *repair.Index
	target emit.Target
}

// topicIndex is an on-disk copy of what an outlet's topics contain, for batches that can't tell that from the shard.
//
// It has one lifecycle for both kinds of topic. A batch that needs it requests it, and is aborted. The runner loads it, and tries the
// batch again. The index is dropped once the topics may have changed in a way that it does not reflect. It is never replicated:
// a new leader begins with the zero value.
type topicIndex struct {
	requested, loaded bool
	stage             *plan.Stage    // the version of the job that it is for
	failures          int            // of attempts to load it
	topics            []indexedTopic // without those that can't be read
}

// indexRules are what differs between loading append topics and upsert topics.
type indexRules struct {
	covers func(sinks.Sink) bool
	keeps  func(*repair.Entry) bool
	alias  func(*repair.Entry) *repair.Entry // nil, or returns a second entry for one that is kept, or nil
	// optional allows giving up on a topic that accepts writes, but fails maxTries reads.
	optional bool
	warning  string // for a topic that is left out
}

// drop frees the index, and withdraws the request for it.
func (x *topicIndex) drop() {
	x.closeTopics()
	*x = topicIndex{}
}

func (x *topicIndex) closeTopics() {
	for _, t := range x.topics {
		t.index.Close()
		t.target.Close()
	}
	x.topics, x.loaded = nil, false
}

// request makes batches wait for a new read of the topics.
func (x *topicIndex) request(g *shard.OutletView) {
	x.drop()
	x.requested, x.stage = true, g.Spec
}

func (x *topicIndex) awaited() bool { return x.requested && !x.loaded }

func (r *runner) dropIndexes() {
	r.dropAppended()
	r.upserted.drop()
}

func (r *runner) dropAppended() {
	r.appended.drop()
	r.exchange.unsure.Store(nil)
}

// awaitsIndex drops outdated indexes, and reports whether one must be loaded before the next batch.
func (r *runner) awaitsIndex(g *shard.OutletView) bool {
	if r.appended.outdated(g) {
		r.dropAppended()
	}
	if r.upserted.outdated(g) {
		r.upserted.drop()
	}
	return r.appended.due(g) || r.upserted.awaited()
}

// loadIndex reads the sink's topics into an index, which the runner needs for its next batch. The runner has already fenced earlier
// writers, so none of them can add a row of this shard during the read.
func (r *runner) loadIndex(ctx context.Context, g *shard.OutletView) (err error) {
	r.setWaitReason(errReadingTopic)
	if r.appended.due(g) {
		err = r.loadAppended(ctx, g)
	} else {
		err = r.load(ctx, g, &r.upserted.topicIndex, upsertRules)
	}
	if err == nil {
		r.setWaitReason(nil)
	}
	return err
}

func (r *runner) load(ctx context.Context, g *shard.OutletView, x *topicIndex, rules indexRules) error {
	for place, sink := range g.Plan.Emit.SinksOf(r.sink) {
		if !rules.covers(sink) {
			continue
		}
		switch topic, err := r.indexTopic(ctx, g, place, rules); {
		case err == nil:
			x.topics = append(x.topics, topic)
		case errors.Is(err, emit.ErrUnreadable) || x.failures >= maxTries:
			r.logger.Warn(rules.warning, "job", g.Name, "error", phrases.ForLog(r.logger, err))
		default:
			x.closeTopics()
			if rules.optional {
				if down := r.write(ctx, r.cursor); down != nil { // a sink that is down is not unreadable
					return down
				}
				x.failures++
			}
			return fmt.Errorf("%w: %w", errReadingTopic, err)
		}
	}
	x.loaded, x.stage = true, g.Spec
	return nil
}

// writeBatch writes the rows of a batch, and reports whether it may be committed. If not, and there is no error, it needs an index or its turn.
func (r *runner) writeBatch(w *writer, snap *shard.Snapshot) (written bool, err error) {
	w.g.Working = w.ctx.Err
	siblings := r.siblingDoubt(snap.State, w.g)
	if r.awaitsIndex(w.g) || siblings.awaited { // a repair or a switch has come since the step was chosen
		return false, nil
	}
	w.appended, w.upserted = &r.appended, &r.upserted
	if looksUp(w.g) {
		w.doubt(siblings)
	}
	if now := r.e.c.Replica.State(); w.g.Delivery.Once && len(snap.SinkSiblings(w.g)) > 0 { // their runners may begin during the batch
		w.appending, w.outOfTurn = newNameSet(0), r.isOutOfTurn(now, w.g)
	}
	w.sorts = w.g.Plan.SortsBatches(w.g.Outbox.Outlet)
	if w.sorts {
		w.postponed = repair.NewSorter(r.e.c.Scans.Dir, byTime, r.e.c.SinkMemory)
		defer w.postponed.Close()
	}
	err = w.writeRows(snap)
	r.appended.forBatch = 0
	if errors.Is(err, errUpsertsUnread) { // nothing was written, so the transaction needs no abort
		r.upserted.requestFor(w.g)
		return false, nil
	}
	if err == nil {
		if r.appended.loaded && w.vanishing != nil {
			r.appended.unsure.merge(w.vanishing)
		}
		r.announce(w)
		return true, nil
	}
	r.retracted = nil // it includes the retractions of the aborted batch
	r.outlet.Close()
	if errors.Is(err, errContested) {
		r.appended.forBatch = w.g.Outbox.Last
		return false, nil
	}
	if errors.Is(err, errTopicUnread) {
		r.appended.request(w.g)
		return false, nil
	}
	return false, err
}

// indexTopic reads a topic. It indexes the entries that the rules keep.
func (r *runner) indexTopic(ctx context.Context, g *shard.OutletView, place int, rules indexRules) (indexedTopic, error) {
	scans, spec := r.e.c.Scans, r.e.readSpec(g, uint32(place))
	target, err := scans.Open(ctx, spec)
	if err != nil {
		return indexedTopic{}, err
	}
	entries := repair.NewSorter(scans.Dir, repair.ByWindow, r.e.c.SinkMemory)
	defer entries.Close()
	err = scans.Read(ctx, spec, g.Horizon, func(e *repair.Entry) error {
		if !rules.keeps(e) {
			return nil
		}
		if rules.alias != nil {
			if alias := rules.alias(e); alias != nil {
				return errors.Join(entries.Add(e), entries.Add(alias))
			}
		}
		return entries.Add(e)
	}, nil)
	var index *repair.Index
	if err == nil {
		index, err = repair.NewIndex(scans.Dir, entries)
	}
	if err != nil {
		target.Close()
		return indexedTopic{}, err
	}
	return indexedTopic{place, index, target}, nil
}

// isIntact reports whether no sink of an outlet is to get a row.
func isIntact(g *shard.OutletView, row *rows.Row) bool {
	if row.Intact == 0 {
		return false
	}
	all := uint64(1)<<len(g.Plan.Emit.SinksOf(g.Outbox.Outlet)) - 1
	return row.Intact&all == all
}
