package peer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/inherit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/staging"
)

// A generation whose state follows from that of another begins as a copy of that one: see shard.State.Original.
// Each region copies its own origin by a state join with itself, and the others then take that state as they take any other. It also
// copies the origins of regions that are lost or removed.

// copyEvery is how often, at most, a leader looks for generations that wait for their copy.
const copyEvery = 200 * time.Millisecond

// copyOriginals fills the generations that wait for a copy, until ctx ends.
func (s *Shard) copyOriginals(ctx context.Context) {
	for pause := clock.Next(copyEvery); clock.Sleep(ctx, pause); {
		pause = clock.Next(copyEvery)
		changed, reconfigured := s.o.Replica.Changed(), s.o.Replica.Reconfigured()
		st := s.o.Replica.State()
		if !st.HasCopies() { // then no Advance can bring work
			changed = reconfigured
		}
		waiting, err := s.copyParents(ctx, st)
		if err != nil && ctx.Err() == nil {
			s.logger.Warn("the state of a job that is being rescaled was not copied; trying again", "error", err)
			pause = s.o.Timing.Again
		}
		for id, origin := range st.AwaitingCopy(s.o.Self) {
			waiting = true
			if err := s.inTurn(ctx, func() error { return s.copyOriginal(ctx, id, origin) }); err != nil && ctx.Err() == nil {
				s.logger.Warn("a generation's state was not copied; trying again", "job", st.Generation(id).Name, "error", err)
				pause = s.o.Timing.Again
			}
		}
		if !waiting && clock.Await(ctx, changed) == nil {
			pause = clock.Next(copyEvery)
		}
	}
}

// inTurn calls fill when the node has room for another copy, and the shard takes no other state.
func (s *Shard) inTurn(ctx context.Context, fill func() error) error {
	if s.o.Copying != nil {
		select {
		case s.o.Copying <- struct{}{}:
			defer func() { <-s.o.Copying }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.joining.Lock()
	defer s.joining.Unlock()
	return fill()
}

func (s *Shard) copyOriginal(ctx context.Context, id crdt.GenerationID, origin crdt.RegionID) (err error) {
	snap, err := s.o.Replica.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	g := snap.Generation(id)
	if !snap.Copies(s.o.Self, g, origin) {
		return nil
	}
	original := snap.Original(g, origin)
	if snap.Stranded(original, origin) { // the copy could not read on either
		return fmt.Errorf("%s has yet to take its state of %s from another region", original.Name, origin)
	}
	cells, horizon := &chunker{chunk: crdt.Advance{Generation: id, Origin: origin}}, original.Horizon
	if h := snap.Inheritance(g); h.Inputs != nil {
		cells.conversion, err = inherit.NewConversion(snap.Started(original), snap.Started(g), h.From(g.Plan))
		if err != nil {
			return err
		}
		horizon = cells.conversion.Horizon(horizon)
	}
	c, err := staging.Begin(ctx, s.o.Replica.Propose, &shard.StagingBegin{Generation: id, Origin: origin})
	if err != nil {
		return err
	}
	cells.send = func(x *crdt.Advance) error {
		return s.addChunk(ctx, c, &shard.StagingChunk{Generation: id, Origin: origin, Copy: c.Number, Number: c.Chunks, Deltas: slices.Clone(x.Deltas)})
	}
	if err := cells.all(snap, original, origin); err != nil {
		return fmt.Errorf("copy cells: %w", err) // the next Begin drops the copy
	}
	var failures uint32
	if cells.conversion != nil && cells.conversion.Failures > 0 {
		failures = uint32(min(cells.conversion.Failures, math.MaxInt32))
		s.logger.Warn("an expression of the changed job fails on stored records: such events do not count, and such values of a table are null",
			"job", g.Name, "origin", origin, "records", cells.conversion.Failures)
	}
	return c.Switch(ctx, &shard.Install{Chunks: c.Chunks, Failures: failures,
		Install: crdt.Install{Generation: id, Origin: origin, Copy: c.Number, To: snap.CopiedPoints(g, original, origin), Horizon: horizon}})
}
