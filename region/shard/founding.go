package shard

import (
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// A replica with an empty store can't know which format its log will put in force. So a node's shard begins Unfounded, and a Raise
// founds it. The previous release passes through every format on the way, and elections and notes lie between those raises.
//
// A replica that reads such a log from its first entry must reach the hash chain of the others. It does, since those commands act alike
// in all formats. A command that doesn't is never proposed before the shard is founded, and stops a replica that finds it there.

// Unfounded is the format of a shard that no Raise has reached.
const Unfounded = 1

// ErrOlder marks a log that this build can't apply, since it has commands of a format below format.Previous.
var ErrOlder = errors.New("the shard's log has entries that are too old for this build")

// Founded reports whether the shard has a format in which it can hold jobs and tables.
func (s *State) Founded() bool { return s.Format >= format.Previous }

// NeedsFounding reports whether a command acts by the format in force, even in a shard without jobs.
func NeedsFounding(c Command) bool {
	switch c.(type) {
	case *AddGeneration, *SourcesDecided, *CatalogCopy, catalog.Command, *tables.Begin:
		return true
	}
	return false
}

// takes reports whether this build knows what a command does in the format in force.
func (s *State) takes(c Command) bool {
	if s.Founded() {
		return true
	}
	if change, ok := c.(*ownedlog.Change); ok && change.Command.Kind == election.Install {
		if record := s.own.Record; record.Apply(change.Command).Aside { // which writes go to the ledger depends on the format
			return false
		}
	}
	return !NeedsFounding(c) && len(s.generations)+len(s.shelf) == 0
}

// errOlder is the reason why a replica stops at a command that it does not take.
func (s *State) errOlder(c Command) error {
	return fmt.Errorf("%w: a command of kind %v in storage format %d, and this build runs shards from format %d on. "+
		"Start this node with the release that it or its region ran last, and wait until it has caught up. "+
		"Then stop it gracefully, and start this build again", ErrOlder, kind(c), s.Format, format.Previous)
}
