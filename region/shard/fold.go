package shard

import (
	"errors"
	"fmt"
	"math"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

// Fold returns a generation's fold at a position of the owned log. For a position beyond the log's end, it returns the
// latest state that the region holds.
func (s *Snapshot) Fold(id crdt.GenerationID, at election.Position) (*foldlog.View, error) {
	r, err := s.Owned()
	if err != nil {
		return nil, err
	}
	return foldlog.At(r, at, id)
}

// Cells calls each with the slots of all origins whose times are in [from, to], in order, until it returns false or fails.
func (s *Snapshot) Cells(g *StageView, from, to int64, each func(slot crdt.Slot, cell []byte) (bool, error)) (err error) {
	if from > to {
		return nil
	}
	var streams []rows.Stream
	for _, c := range g.copies() {
		it, failed := s.view.Iter(c, from, to)
		if failed != nil {
			return fmt.Errorf("read the state entries of job %s: %w", g.Name, failed)
		}
		defer func() { err = errors.Join(err, it.Close()) }()
		streams = append(streams, it)
	}
	all := rows.MergeStreams(streams...)
	for all.Next() {
		if more, err := each(all.Slot(), all.Cell()); err != nil || !more {
			return err
		}
	}
	return all.Err()
}

// oldestUnfolded returns the earliest place of an event that a step may still need, crdt.MaxTime for a job without a fold. A step
// that is not confirmed may be cut off, and then the next owner needs its events.
func (s *Snapshot) oldestUnfolded(g *Generation) (int64, error) {
	if !g.Plan.Needs().Owner {
		return crdt.MaxTime, nil
	}
	v, err := s.Fold(g.ID, s.own.Record.Confirmed)
	if err != nil {
		return 0, err
	}
	return v.Done.Needs(v.Done.To(g.Points(), v.Done.End)), nil
}

// FoldTimes returns what a switch must know of a fold, whose rows go by their time. All events before folded are folded. No row has a
// time above reached, as far as this region knows, and none gets one while the job is held. A switch at a lower time would take rows
// that one generation has sent, or the other has dropped.
func (s *Snapshot) FoldTimes(g *Generation) (folded, reached int64, err error) {
	v, err := s.Fold(g.ID, math.MaxInt64)
	if err != nil {
		return 0, 0, err
	}
	reached = g.Partial
	// an earlier owner may have been further
	reached = max(reached, v.Done.End)
	if v.Open != nil {
		reached = max(reached, v.Open.End)
	}
	return v.Done.End, reached, nil
}

// FoldSent reports whether a fold has made all its rows up to a time, and every sink has them. Then it may be paused.
func (s *Snapshot) FoldSent(g *Generation, upTo int64) (bool, error) {
	v, err := s.Fold(g.ID, s.own.Record.Confirmed)
	if err != nil {
		return false, err
	}
	sent, err := v.Sent()
	if err != nil {
		return false, err
	}
	return v.Past(sent.Least(g.Plan.FoldOutlets()), upTo)
}
