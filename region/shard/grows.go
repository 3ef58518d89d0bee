package shard

import (
	"slices"

	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// Grows reports whether a command makes the state grow. The others free space or are needed to free it: horizons,
// deletions, Feeds, and reports about peers and sent rows. Commands of the owned log don't count; whoever appends to it checks for
// room.
func Grows(c Command) bool {
	switch c := c.(type) {
	case *Advance, *StagingBegin, *StagingChunk, *tables.Stage, *tables.Chunk:
		return true
	case *tables.Write:
		return adds(c.Op.Kind)
	case *tables.Forward:
		return c.Op != nil && adds(c.Op.Op.Kind)
	}
	return rules[kind(c)].grows
}

// Grows is the function of that name, except for a file that changes its running job in place. That is how a job gets a retention.
func (s *State) Grows(c Command) bool {
	if !Grows(c) {
		return false
	}
	files := catalog.FilesOf(c)
	return len(files) == 0 || slices.ContainsFunc(files, func(f *catalog.JobApply) bool {
		live, runs := s.Catalog().Serving(f.Name)
		return !runs || live.Meaning != f.Meaning
	})
}

func adds(k table.Kind) bool { return k != table.Clear && k != table.Remove }
