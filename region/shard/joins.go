package shard

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// joined calls read with a reader of a generation whose first stage is a join, and with the span as the shard sees it. If there are keys,
// it reads no others.
func (s *Snapshot) joined(g *Generation, keys [][]byte, span job.Span, read func(*rows.JoinReader, job.Span) error) error {
	span.Horizon = g.Horizon
	if span.LeftOut == nil {
		span.LeftOut = func(key []byte, end int64, why error) { s.NoteLeftOut(g, key, end, why) }
	}
	var open []*keyspace.Iter
	err := read(rows.NewJoinReader(g.Job.Stage(), func() (cursors []rows.Cursor, err error) {
		for _, region := range g.Origins() {
			it, err := s.Iter(g, region, g.Horizon+1, crdt.MaxTime)
			if err != nil {
				return nil, err
			}
			g.endAfter(it, keys)
			open, cursors = append(open, it), append(cursors, it)
		}
		return cursors, nil
	}), span)
	for _, it := range open {
		if e := it.Close(); e != nil {
			err = errors.Join(err, e)
		}
	}
	return err
}
