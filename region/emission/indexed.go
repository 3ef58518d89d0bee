package emission

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/repair"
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

func closeTopics(topics []indexedTopic) {
	for _, t := range topics {
		t.index.Close()
		t.target.Close()
	}
}

// indexTopic reads a topic. keep returns what the index is to have of an entry, or nil.
func (r *runner) indexTopic(ctx context.Context, g *shard.OutletView, place int, keep func(repair.Entry) *repair.Entry) (indexedTopic, error) {
	scans, spec := r.e.c.Scans, r.e.readSpec(g, uint32(place))
	target, err := scans.Open(ctx, spec)
	if err != nil {
		return indexedTopic{}, err
	}
	entries := repair.NewSorter(scans.Dir, repair.ByWindow, r.e.c.SinkMemory)
	defer entries.Close()
	err = scans.Read(ctx, spec, g.Horizon, func(e *repair.Entry) error {
		if e = keep(*e); e == nil {
			return nil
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
func isIntact(g *shard.OutletView, row *job.Row) bool {
	if row.Intact == 0 {
		return false
	}
	all := uint64(1)<<len(g.Plan.Emit.SinksOf(g.Outbox.Outlet)) - 1
	return row.Intact&all == all
}
