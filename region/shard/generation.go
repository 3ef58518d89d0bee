package shard

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// ErrInvalid marks a command from outside whose content the shard can't hold.
var ErrInvalid = errors.New("invalid shard command")

func (a *applier) addGeneration(c *AddGeneration) {
	if LastTell[*catalog.TellLineages](a.st).Shelves(c.ID) {
		a.end(Duplicate, "the generation was shelved since")
		return
	}
	if g := a.st.generations[c.ID]; g != nil {
		if g.Meaning != c.Meaning || g.Name != c.Name {
			a.end(Refused, "the generation is there with another meaning")
			return
		}
		a.end(Duplicate, "")
		return
	}
	if r := job.ShardsOf(c.Pinned, a.cfg.Shards); r.Count == 0 || r.End() > a.cfg.Shards || !r.Tracks(a.cfg.Shard) {
		a.end(Malformed, "the generation runs on %v, and this is shard %d of %d", r, a.cfg.Shard, a.cfg.Shards)
		return
	}
	j, err := job.LoadIn(a.st.Format, c.Name, bytes.Clone(c.File), c.Pinned)
	if err != nil {
		a.end(Malformed, "%v", err)
		return
	}
	g := &Generation{ID: c.ID, Name: c.Name, Meaning: c.Meaning, Pinned: c.Pinned, Secret: c.Secret, Horizon: crdt.MinTime,
		Watermark: crdt.MinTime, Partial: crdt.MinTime, origins: map[crdt.RegionID]*originState{},
		outboxes: outbox.NewSet()}
	g.setPlan(j, a.cfg)
	if !j.Expires() {
		g.Horizon = a.st.Started(g).FirstHorizon()
	}
	a.fitOutlets(g)
	if a.st.expectsQueries(g) {
		a.setQueried(g)
	}
	a.enterGeneration(g)
	a.followTimelines(a.st)
	a.Set(fileKey(g.ID), j.File)
	a.end(Applied, "")
}

func (a *applier) updateGeneration(c *UpdateGeneration) {
	g := a.st.generations[c.ID]
	switch {
	case g == nil:
		a.unknown()
		return
	case g.Meaning != c.Meaning:
		a.end(Refused, "another meaning is another generation")
		return
	case bytes.Equal(g.Plan.File, c.File) && catalog.HasFixedEpoch(g.Pinned) == c.FixedEpoch && catalog.HasEdition(g.Pinned) == c.Edition:
		a.end(Duplicate, "")
		return
	}
	pins := catalog.SetEdition(catalog.SetFixedEpoch(g.Pinned, c.FixedEpoch), c.Edition)
	j, err := job.LoadIn(a.st.Format, g.Name, bytes.Clone(c.File), pins)
	if err != nil {
		a.end(Malformed, "%v", err)
		return
	}
	if j.Scope.Regional != g.Regional() { // whatever hash the catalog gives the file
		a.end(Refused, "another scope is another generation")
		return
	}
	g = a.edit(c.ID)
	g.Pinned = pins
	a.replan(g, j)
	a.Set(fileKey(g.ID), j.File)
	a.end(Applied, "")
}

// replan gives a generation that is being edited another plan for the same state.
func (a *applier) replan(g *Generation, j *plan.Plan) {
	emitted := map[string]bool{}
	for box := range a.outboxes(g) {
		emitted[box.Outlet] = box.Emits
	}
	// A different trigger may send rows that this one has not marked as dirty. A different interval alone does not.
	was := g.Plan.Last().Trigger
	triggered := j.Last().Trigger.Count != was.Count || j.Last().Trigger.Set() != was.Set()
	before := g.Plan
	g.setPlan(j, a.cfg)
	if g.queried && before.WorksForQueries() && !j.WorksForQueries() {
		a.dropPreviews(g)
	}
	a.fitOutlets(g)
	a.followTimelines(a.st)
	for box := range a.outboxes(g) {
		if box.Feeds == 0 && (box.Emits && !emitted[box.Outlet] || triggered || !box.Delivery.KeepsOutbox(before.DeliveryOf(box.Outlet))) {
			box.Revise()  // what changed meanwhile was not marked
			box.Until = 0 // or for another owner
		}
		box.FollowWriters(before)
		box.FollowKeyTypes(before.Emit.SinksOf(box.Outlet))
		box.FollowTargets(before.Emit.SinksOf(box.Outlet))
	}
}

func (a *applier) dropGeneration(c *DropGeneration) {
	g := cmp.Or(a.st.generations[c.ID], a.st.shelf[c.ID])
	if g == nil {
		a.end(Duplicate, "")
		return
	}
	a.st.setGeneration(c.ID, nil)
	a.st.setShelved(c.ID, nil)
	a.Drops = append(a.Drops, Drop{Generation: c.ID, All: true})
	for _, prefix := range append(generationPrefixes(c.ID), g.outboxes.Prefixes(c.ID)...) {
		a.Clear(keyspace.PrefixRange(prefix))
	}
	a.Clear(keyspace.PrefixRange(name(nameEra, c.ID[:])))
	a.Set(absenceKey(c.ID), nil)
	if g.dropped != nil {
		a.Set(droppedKey(c.ID), nil)
	}
	if g.hidden != nil {
		a.Set(hiddenKey(c.ID), nil)
	}
	if g.queried {
		a.Set(queriedKey(c.ID), nil)
	}
	if g.oldest != nil {
		a.Set(oldestKey(c.ID), nil)
	}
	if g.Plan.Consistent {
		a.Set(stepsKey(c.ID), nil)
	}
	if len(g.edges) > 0 {
		a.Clear(keyspace.PrefixRange(name(namePart, c.ID[:])))
	}
	a.change = Change{Generation: c.ID, Whole: true}
	a.end(Applied, "")
}

// records returns how many records an encoded cell holds; 0 where it is malformed, which Validate keeps out.
func records(cell []byte) uint64 {
	c, err := crdt.DecodeCell(cell)
	if err != nil {
		return 0
	}
	return c.Records
}

// Validate is the deep check of a command from outside, made once before it is proposed: that its cells are of the
// generation's schema and its keys of this shard, and that sources name inputs of the job. It fails with ErrInvalid. A
// generation unknown here passes: applying the command says so.
func (c *Config) Validate(s *State, cmd Command) error {
	if !s.Founded() && (!s.takes(cmd) || uint32(commandFormat(cmd)) > s.Format) {
		return fmt.Errorf("%w: shard %d is still being founded; try again", ErrInvalid, c.Shard)
	}
	if f := uint32(commandFormat(cmd)); f > s.Format {
		return fmt.Errorf("%w: the requested change needs storage format %d, but format %d is in force: run `watershed upgrade --to %[2]d`", ErrInvalid, f, s.Format)
	}
	switch cmd := cmd.(type) {
	case *Raise:
		if err := cmd.check(); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	case catalog.Pinning:
		return s.checkPins(cmd.Pins())
	case *AddGeneration:
		return s.checkPins(cmd.Name, cmd.Pinned)
	case *CatalogCopy:
		return s.CheckEntries(cmd.Entries)
	case *catalog.Merge:
		return s.CheckEntries(cmd.Entries)
	case *catalog.Offer:
		return s.CheckEntries(cmd.Entries)
	case *Advance:
		if g := s.generations[cmd.Generation]; g != nil && g.Plan.Consistent {
			return c.validateStamped(s, g, cmd.Advance)
		}
		return c.validateDeltas(s, &cmd.Advance)
	case *Feed:
		return c.validateFeed(s, cmd)
	case *Feeds:
		for _, f := range cmd.List {
			if err := c.validateFeed(s, f); err != nil {
				return err
			}
		}
	case *StagingChunk:
		return c.validateDeltas(s, &crdt.Advance{Generation: cmd.Generation, Origin: cmd.Origin, Deltas: cmd.Deltas})
	case *AddSources:
		g := s.generations[cmd.Generation]
		for _, sp := range cmd.Sources {
			if g != nil && int(sp.Source.Input) >= len(g.Plan.Sources()) {
				return fmt.Errorf("%w: internal error: partition %v refers to source number %d, but the job has %d sources, numbered from 0", ErrInvalid, sp.Source, sp.Source.Input, len(g.Plan.Sources()))
			}
		}
	default:
		if err := tables.Check(cmd, c.Shard, c.Shards); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	return nil
}

// validateStamped is validateDeltas for an Advance of a consistent job. It checks each cell before any is merged with another.
func (c *Config) validateStamped(s *State, g *Generation, x crdt.Advance) error {
	deltas, err := g.unstamped(x.Deltas)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	deltas = batch.Sorted(deltas)
	var layers [][]crdt.Delta // the first cell of each slot, the second, and so on
	depth := 0
	for i, d := range deltas {
		if depth++; i == 0 || crdt.CompareSlots(d.Slot, deltas[i-1].Slot) != 0 {
			depth = 0
		}
		if depth == len(layers) {
			layers = append(layers, nil)
		}
		layers[depth] = append(layers[depth], d)
	}
	for _, x.Deltas = range layers {
		if err := c.validateDeltas(s, &x); err != nil {
			return err
		}
		x.Ranges = nil
	}
	return nil
}

func (c *Config) validateDeltas(s *State, x *crdt.Advance) error {
	g := s.generations[x.Generation]
	if g == nil {
		return nil
	}
	named := 0
	for _, stage := range g.Plan.TopicStages() {
		own := *x
		own.Deltas = stage.Own(x.Deltas)
		named += len(own.Deltas)
		if err := c.validateSlots(g, stage, &own); err != nil {
			return err
		}
	}
	if named < len(x.Deltas) {
		return fmt.Errorf("%w: %d state updates belong to no stage of the job; this is an internal error in the node that sent the batch", ErrInvalid, len(x.Deltas)-named)
	}
	return nil
}

// validateSlots checks an Advance that has only the slots of one stage.
func (c *Config) validateSlots(g *Generation, stage *plan.Stage, x *crdt.Advance) error {
	if err := x.Validate(stage.Schema()); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	keys := stage.Keys()
	for i, d := range x.Deltas {
		belongs := (rows.OnAllShards(stage, d.Slot) && !g.Keyless) || g.Shards.Of(keys.ShardKey(d.Slot.Key)) == c.Shard
		if len(stage.Prefix)+len(d.Slot.Key) > keyspace.MaxUserKey || !belongs {
			return fmt.Errorf("%w: the key of state update %d is too long, or does not belong to shard %d; this is an internal error in the node that sent the batch", ErrInvalid, i, c.Shard)
		}
		if first, last := stage.Window.Windows(d.Slot.Time, d.Slot.Class); first > last {
			return fmt.Errorf("%w: internal error in the node that sent a batch: state update %d belongs to no window of the job (time %d, class %d)", ErrInvalid, i, d.Slot.Time, d.Slot.Class)
		}
	}
	return nil
}
