package catalog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
)

// maxReason bounds the bytes of a Conflict's Reason.
const maxReason = 1 << 10

// Conflict is a version of a job or table that does not stand, because the other side of a fork has changed it too. Shards keep its
// state until an operator discards it.
type Conflict struct {
	ID        crdt.GenerationID // of its last entry
	Subject   string            // such as "job sales"
	Version   *Catalog          // has only that job or table, unless the version deletes it
	By        crdt.GenerationID // the last entry of the version that stands
	Discarded bool
	Reason    string // why

	uses    []crdt.GenerationID // its generations, or its table
	lacking bool                // one of them was purged
}

func conflictOf(s subject, v, winner *version) Conflict {
	tip := v.tip()
	c := Conflict{ID: tip.ID(), Subject: string(s), Version: v.result, By: winner.tip().ID(), uses: v.uses, lacking: v.lacking}
	if tip.Op == VersionDiscarded {
		c.ID, c.Discarded, c.Reason = tip.Follows, true, string(tip.File)
	}
	return c
}

// Conflicts lists the versions that don't stand, by id.
func (r *Catalog) Conflicts() []Conflict { return r.conflicts }

// OpenConflicts lists those of them that nobody has discarded.
func (r *Catalog) OpenConflicts() []Conflict {
	return lists.Filter(r.conflicts, func(c Conflict) bool { return !c.Discarded })
}

// Conflict returns one by its id.
func (r *Catalog) Conflict(id crdt.GenerationID) (Conflict, bool) {
	return lists.Find(r.conflicts, func(c Conflict) bool { return c.ID == id })
}

// SettleConflict discards a Conflict, or makes its version stand. The one that has stood is then a Conflict in turn.
type SettleConflict struct {
	Epoch   uint64 // of the owner
	ID      crdt.GenerationID
	Discard bool
	Reason  string
}

// AppendBody implements Body.
func (c *SettleConflict) AppendBody(b []byte) []byte {
	b = append(binary.AppendUvarint(b, c.Epoch), c.ID[:]...)
	return wire.AppendBytes(wire.AppendBool(b, c.Discard), c.Reason)
}

// ReadBody implements Body.
func (c *SettleConflict) ReadBody(r *Reader) {
	c.Epoch, c.ID = r.Uvarint(), r.Take16()
	c.Discard, c.Reason = r.Bool(), r.Text(maxReason)
}

// Prepare implements Command.
func (c *SettleConflict) Prepare(o Owner) (Command, error) {
	c.Epoch = o.Epoch
	return c, nil
}

// Raise implements Command.
func (c *SettleConflict) Raise(epoch uint64) { c.Epoch = max(c.Epoch, epoch) }

// Entry continues the version with an entry that changes only its rank.
func (c *SettleConflict) Entry(r *Catalog, _ Deployment) (Entry, error) {
	x, ok := r.Conflict(c.ID)
	switch {
	case !ok && !c.Discard && r.stands(c.ID), x.Discarded && c.Discard:
		return Entry{}, NoChange{}
	case !ok:
		return Entry{}, errors.New("it is no conflict any more: `watershed conflicts list` shows those that are")
	case x.Discarded:
		return Entry{}, fmt.Errorf("it was discarded, with its state: %s", x.Reason)
	case x.lacking && !c.Discard:
		return Entry{}, fmt.Errorf("this version of %s changes one that every region had deleted, with its state. Apply the change again, and discard the conflict", x.Subject)
	}
	e := r.Next(c.Epoch, VersionChosen)
	e.Name, e.Follows = x.Subject, x.ID
	if c.Discard {
		e.Op, e.File = VersionDiscarded, []byte(c.Reason)
	}
	return e, nil
}

// stands reports whether a version was chosen, and has not changed since.
func (r *Catalog) stands(id crdt.GenerationID) bool {
	at := r.PositionOf(id)
	if at == 0 || r.entries[at-1].subject() == "" {
		return false
	}
	tip := r.entries[r.PositionOf(r.tips[r.entries[at-1].subject()])-1]
	return tip.Op == VersionChosen && tip.Follows == id
}
