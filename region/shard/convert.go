package shard

import (
	"bytes"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/changecache"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// This file has the edits by which region/node/migrate converts a store. That package decides which are due. No replica ever makes them.

// StoredJob is what a store says of a generation's job.
type StoredJob struct {
	ID     crdt.GenerationID
	Name   string
	File   []byte
	Pinned []job.Pinned
}

// ReadStoredJobs returns the format of a store and its generations, without planning their jobs.
func ReadStoredJobs(v *keyspace.View) (inForce uint32, jobs []StoredJob, err error) {
	record, known, err := v.Get(formatKey())
	if err == nil {
		inForce, err = readFormat(record, known)
	}
	l := loader{v: v, err: err}
	l.scan(nameGeneration, func(name, value *catalog.Reader) {
		g := Generation{ID: name.Take16()}
		g.readHead(value)
		file, _, err := v.Get(fileKey(g.ID))
		value.Check(err)
		jobs = append(jobs, StoredJob{ID: g.ID, Name: g.Name, File: bytes.Clone(file), Pinned: g.Pinned})
	})
	return inForce, jobs, l.err
}

// Conversion edits a store that no Machine has. Its commands act as in format.Previous, whatever format the store has.
type Conversion struct {
	cfg   Config
	store *keyspace.Store
	st    *State
}

// NewConversion loads a store. Without a cfg, that must be a checkpoint, and tells which shard it is. The later stages of the generations
// that isRenewed selects count as empty, so they need not fit their plans. Finish must renew those.
func NewConversion(store *keyspace.Store, cfg *Config, isRenewed func(*Generation) bool) (_ *Conversion, err error) {
	v, err := store.View()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, v.Close()) }()
	c := &Conversion{store: store}
	if cfg != nil {
		c.cfg = *cfg
	} else {
		c.cfg, err = storedConfig(v)
		if err != nil {
			return nil, err
		}
	}
	c.cfg.unfed = isRenewed
	c.st, err = load(&c.cfg, v)
	if err != nil {
		return nil, err
	}
	c.st.restored = c.st.restored && cfg != nil // a checkpoint is converted as the region that has written it
	c.st.Format = max(c.st.Format, format.Previous)
	return c, nil
}

// State returns the state as the last edit has left it.
func (c *Conversion) State() *State { return c.st }

// Variant says how a command acts otherwise than in format.Previous.
type Variant struct {
	// NoInline leaves all changes to the feeders, whose Feeds follow in the log.
	NoInline bool
	// CutCatalog is 0, or the position from which the catalog's copied entries are taken back first.
	CutCatalog uint64
}

// Apply applies a command, whose encoding is raw.
func (c *Conversion) Apply(index uint64, raw []byte, cmd Command, v Variant) (Result, error) {
	return c.edit(index, raw, func(a *applier) {
		for _, g := range a.st.generations {
			for i := range g.edges {
				g.edges[i].inline = !v.NoInline && feedsInline(g.Plan, g.edges[i].Edge, g.Shards.Count)
			}
		}
		if v.CutCatalog > 0 {
			a.takeEntriesBack(v.CutCatalog)
		}
		rules[kind(cmd)].apply(a, cmd)
		a.feedInline()
	})
}

// takeEntriesBack removes the copied entries from a position on, and what the region has recorded of the jobs that they began.
func (a *applier) takeEntriesBack(from uint64) {
	old, kept := a.st.catalog, catalog.New()
	for _, e := range old.After(0)[:from-1] {
		kept.Enter(e)
		if e.Op == catalog.JobAdded && old.HasDecided(e.Generation) {
			kept.Decide(e.Generation, old.Decided(e.Generation))
			kept.Stop(e.Generation, old.Stopped(e.Generation))
		}
	}
	a.st.catalog, a.catalogEdited = kept, true
	for _, e := range old.After(from - 1) {
		a.Set(entryKey(e.Position), nil)
		if e.Op == catalog.JobAdded {
			a.Clear(keyspace.PrefixRange(decidedKey(e.Generation, nil)))
			a.Clear(keyspace.PrefixRange(stoppedKey(e.Generation, nil)))
			a.Set(wholeKey(e.Generation), nil)
		}
	}
}

// Batches says how far the batches of an outlet have come that its outbox does not know of.
type Batches struct {
	Last uint64 // the highest number
	To   int64  // the highest window end
}

// Ending is what Finish does beside raising the format.
type Ending struct {
	// Renewed has the generations whose later stages are fed again, and whose sinks are repaired. Their Batches go by outbox.EncodedName.
	Renewed map[crdt.GenerationID]map[string]Batches
	// Retracts asks for a repair of every readable sink whose rows can vanish.
	Retracts bool
}

// Finish makes the last edit, which puts format.Newest in force.
func (c *Conversion) Finish(index uint64, e Ending) error {
	_, err := c.edit(index, nil, func(a *applier) {
		for _, g := range a.st.Stored() {
			if batches, ok := e.Renewed[g.ID]; ok {
				a.st.setShelved(g.ID, nil) // the next load shelves it again, by the stored lineages
				a.st.setGeneration(g.ID, g)
				a.renew(a.edit(g.ID), batches)
			} else if e.Retracts && a.st.Generation(g.ID) != nil {
				a.retractVanished(a.edit(g.ID))
			}
		}
		a.raiseFormat(&Raise{Format: format.Newest})
	})
	return err
}

func (a *applier) renew(g *Generation, batches map[string]Batches) {
	a.emptyLaterStages(g)
	a.fitOutlets(g)
	for box := range a.outboxes(g) {
		if box.Feeds > 0 {
			box.Restart()
			continue
		}
		if b, ok := batches[outbox.EncodedName(box.Outlet)]; ok {
			box.Last, box.Partial, box.Shown = max(box.Last, b.Last), max(box.Partial, b.To), max(box.Shown, b.To)
		}
		box.Revise()
		box.Until = 0 // its dirty rows are gone, so it has no handover
	}
}

func (a *applier) retractVanished(g *Generation) {
	for box := range a.outboxes(g) {
		vanishes := outbox.Sweeps(box.Stage) || box.Stage.Window.Kind == keyspace.Session
		if vanishes && box.Feeds == 0 && box.Compares() && box.Planned() > crdt.MinTime {
			box.Repair(&outbox.Repair{Epoch: box.Epoch, Step: outbox.RepairAsk, Causes: outbox.Upgraded}) // refused unless the region sends
		}
	}
}

// edit stores what change does as the command at an index.
func (c *Conversion) edit(index uint64, raw []byte, change func(*applier)) (Result, error) {
	stored := uncachedRows{storedRows{store: c.store}}
	a := newApplier(&c.cfg, c.st, &stored, index, raw)
	change(a)
	a.conclude()
	defer a.recycle()
	if stored.close(); stored.err != nil {
		return Result{}, stored.err
	}
	batch := &a.buffers.batch
	batch.Index, batch.Chain, batch.LendsCells = index, a.st.Chain, false
	a.into(batch)
	c.st = a.st
	return a.res, c.store.Apply(batch)
}

// uncachedRows is a storeReader that keeps nothing between commands.
type uncachedRows struct{ storedRows }

func (*uncachedRows) Stretches(*StageView) keyspace.Stretches { return nil }
func (*uncachedRows) SetCache(*StageView) rows.SetCache       { return nil }
func (*uncachedRows) ChangeCache(g *OutletView) changecache.Reader {
	return changecache.New(nil, nil).For(g.Outbox.Outlet)
}
