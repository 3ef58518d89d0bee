package catalog

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

// Past is what has happened to the catalog.
type Past struct {
	Losses tables.Losses
	// QuorumSince is the time from which a quorum confirms each command.
	QuorumSince time.Duration
	// Turns matter only for the commands before that.
	Turns tables.Turns
}

// PastOf returns what has happened so far.
func PastOf(s *stage.Stage) Past {
	p := Past{Losses: s.Journal.Faults(), QuorumSince: s.QuorumCatalogSince()}
	if p.QuorumSince > 0 {
		p.Turns = tables.ReadTurns(s)
	}
	return p
}

// Lasts reports whether a command must stand until a later one overrides it. inConflict says that `conflicts` lists its job.
func (p Past) Lasts(c Call, inConflict bool) bool {
	switch {
	case !c.Acknowledged:
		return false
	case c.Begin < p.QuorumSince:
		return p.lastsWithoutQuorum(c)
	case p.isDestroyed(c):
		return false
	}
	// One side of a fork can't know what the other has changed. If it has found nothing to do, it has no entry that could conflict.
	return c.isEverywhere() || !p.mayFork() || !(inConflict || c.Unchanged)
}

// lastsWithoutQuorum is Lasts for the formats in which a new owner drops what it lacks, and a region on old disks what it has forgotten.
func (p Past) lastsWithoutQuorum(c Call) bool {
	if p.Losses.Forgotten(c.Begin, c.End) {
		return false
	}
	return c.isEverywhere() || p.Turns.OnlyFlips(0, c.Epoch, math.MaxUint64) && !p.Losses.Forgotten(0, c.End) && !p.Losses.Split(tables.Forever)
}

// isDestroyed reports whether all disks that need have held a command were replaced by earlier ones.
func (p Past) isDestroyed(c Call) bool {
	forgot := map[string]bool{}
	for _, a := range p.Losses.Amnesias() {
		if c.Begin < a.To && a.From < c.End {
			if a.Everywhere {
				return true
			}
			forgot[a.Region] = true
		}
	}
	quorum := c.Regions/2 + 1
	if c.Regions <= 2 || p.Losses.Forced(c.End) { // a witness holds no entries
		quorum = 1
	}
	return len(forgot) >= quorum && lists.All(c.Holders, func(region string) bool { return forgot[region] })
}

func (p Past) mayFork() bool {
	return slices.ContainsFunc(p.Losses, func(f journal.Fault) bool { return f.Forced || f.Forgot != nil })
}

// Judge returns an error unless a state follows from the last command that must last, or from one that this has not overridden. It also
// returns how many commands must last.
func Judge[S any](p Past, commands []Command[S], state S, inConflict bool) (lasting int, err error) {
	last := -1
	for i, c := range commands {
		if p.Lasts(c.Call, inConflict) {
			last = i
			lasting++
		}
	}
	if last < 0 {
		return 0, nil
	}
	for i, c := range commands {
		overridden := i < last && c.End <= commands[last].Begin
		if !overridden && (c.Leaves == nil || c.Leaves(state)) {
			return lasting, nil
		}
	}
	return lasting, &stage.Mismatch{Summary: fmt.Sprintf("%v, does not stand: it is %v", commands[last].Call, state),
		Records: lists.Map(commands, Command[S].String)}
}
