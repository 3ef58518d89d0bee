package shard

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// isSweep reports whether a slot keeps a sweep of another job, and so belongs to every shard.
func isSweep(stage *plan.Stage, slot crdt.Slot) bool {
	return slot.Time == rows.SweepsTime && rows.FollowsSweeps(stage.Inputs)
}

// openSweeps returns an iterator over the sweeps of each origin. The caller closes them, also after an error.
func (s *Snapshot) openSweeps(g *StageView) (open []*keyspace.Iter, _ error) {
	for _, c := range g.copies() {
		it, err := s.view.Iter(c, rows.SweepsTime, rows.SweepsTime)
		if err != nil {
			return open, fmt.Errorf("read the pending cleanups of outdated rows of job %s: %w", g.Name, err)
		}
		open = append(open, it)
	}
	return open, nil
}

func closeAll(open []*keyspace.Iter) error {
	return errors.Join(lists.Map(open, (*keyspace.Iter).Close)...)
}

// sweepsAfter returns the sweeps that have come after an applied index, or nil.
func (s *Snapshot) sweepsAfter(g *StageView, index uint64) (sweeps *rows.Sweeps, _ error) {
	open, err := s.openSweeps(g)
	for _, it := range open {
		for err == nil && it.Next() {
			if it.Changed() > index {
				sweeps = cmp.Or(sweeps, new(rows.Sweeps))
				err = sweeps.Add(it.Slot(), it.Cell())
			}
		}
		err = cmp.Or(err, it.Err())
	}
	return sweeps, errors.Join(err, closeAll(open))
}
