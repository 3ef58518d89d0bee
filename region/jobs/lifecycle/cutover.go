package lifecycle

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// cutoverEvery is how often a region looks whether its shards have made their copies, and cutoverWithin bounds one look.
	cutoverEvery, cutoverWithin = 200 * time.Millisecond, 30 * time.Second
	// recoverEvery is how often a region asks the others for the converted state that it waits for.
	recoverEvery = time.Second
)

// RecordCutovers enters the cutover of each origin whose state this region converts, once all its shards have. It also has its own state
// converted again if every region has lost that. It is a task of shard 0's leader. changed returns a channel that is closed
// when that shard has applied its next command.
func (m *Manager) RecordCutovers(ctx context.Context, changed func() <-chan struct{}) {
	defer clock.Beside(ctx, func(ctx context.Context) { m.whileDue(ctx, changed, recoverEvery, m.recoverCopies) })() // it waits for other regions
	m.whileDue(ctx, changed, cutoverEvery, m.recordCutovers)
}

// whileDue calls attempt for each new catalog, and again while it reports that something is due, until ctx ends.
func (m *Manager) whileDue(ctx context.Context, changed func() <-chan struct{}, every time.Duration, attempt func(context.Context, *catalog.Catalog) bool) {
	var settled *catalog.Catalog // leaves nothing to do
	for ctx.Err() == nil {
		next, reg := changed(), m.o.Router.State(0).Catalog()
		if reg != settled && attempt(ctx, reg) {
			clock.Sleep(ctx, every)
			continue
		}
		settled = reg
		_ = clock.Await(ctx, next)
	}
}

// recoverCopies looks for the converted state of this region that its shards lack, and reports whether there is any.
func (m *Manager) recoverCopies(ctx context.Context, reg *catalog.Catalog) (due bool) {
	ctx, cancel := context.WithTimeout(ctx, cutoverWithin)
	defer cancel()
	for _, l := range reg.Lineages() {
		for _, h := range l.Inheritances {
			c := h.CopierOf(m.o.RegionID())
			if len(h.Copiers) == 0 || !h.HasConverted(c.Origin) || (!c.Done && !c.Lost) {
				continue
			}
			arrived := len(m.o.Progress.Copied(ctx, h.Generation, c.Origin).Shards) == len(m.o.Router.ShardsOf(h.Generation).Trackers())
			if arrived && !c.Lost {
				continue
			}
			due = true
			if c.Done && c.Lost && !arrived { // only a restore brings it back, and then it arrives unasked
				continue
			}
			if err := m.o.Workflows.RecoverCopy(ctx, l, h.Generation); err != nil {
				m.o.Logger.Debug("it is not known yet whether a converted state is lost", "job", l.Job, "error", err)
			}
		}
	}
	return due
}

// recordCutovers makes one attempt at each that is due, and reports whether any is.
func (m *Manager) recordCutovers(ctx context.Context, reg *catalog.Catalog) (due bool) {
	for _, l := range reg.Lineages() {
		for _, h := range l.Inheritances {
			for _, c := range h.Copiers {
				if c.Done || c.Lost || c.By != m.o.RegionID() {
					continue
				}
				due = true
				if err := m.recordCutover(ctx, l.Job, h.Generation, c.Origin); err != nil && !errors.Is(err, errNoEdit) {
					m.o.Logger.Debug("a cutover is not recorded yet", "job", l.Job, "origin", c.Origin, "error", err)
				}
			}
		}
	}
	return due
}

// recordCutover enters the greatest offsets that any shard has copied.
func (m *Manager) recordCutover(ctx context.Context, job string, id crdt.GenerationID, origin crdt.RegionID) error {
	ctx, cancel := context.WithTimeout(ctx, cutoverWithin)
	defer cancel()
	for _, shardID := range m.o.Router.ShardsOf(id).Trackers() {
		at, err := m.o.Router.Points(ctx, shardID, id)
		// After a restore, another region may still have a later copy, which the shard is about to take.
		if err != nil || !at.Known || slices.ContainsFunc(at.Ahead, func(source crdt.Source) bool { return source.Region == origin }) {
			return err
		}
	}
	copied := m.o.Progress.Copied(ctx, id, origin)
	if !copied.Done {
		return nil
	}
	copier := catalog.Copier{Origin: origin, By: m.o.RegionID(), Failures: copied.Failures}
	_, err := m.o.Workflows.EditLineage(ctx, job, func(l *catalog.Lineage, _ *catalog.Generation) error {
		// A restored original may be behind its own cutover, before which its additions must not count.
		part, _ := l.Generation(id)
		earlier := lists.Filter(l.InheritanceOf(part.CopyOf).Cutover, func(at catalog.LogOffset) bool { return at.Log.Region == origin })
		if l.Hold != nil || !l.CutOverCopy(id, copier, copied.Offsets.Max(earlier), time.Now().UnixMilli()) {
			return errNoEdit
		}
		return nil
	})
	return err
}
