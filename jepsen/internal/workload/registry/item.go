package registry

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

// id is a job's generation or a table's id: the epoch and the position of the entry that added it.
type id string

func (i id) String() string { return fmt.Sprintf("%x", string(i)) }

func (i id) epoch() uint64 {
	var padded [8]byte
	copy(padded[:], i)
	return binary.BigEndian.Uint64(padded[:])
}

// item is a job or a table.
type item struct {
	name             string
	job              bool
	id               id
	applied, deleted change // the last try to delete it
	existed          bool   // when it was deleted
}

// change is a call that applies or deletes. Its zero value was never made.
type change struct {
	begin, end   time.Duration
	acknowledged bool
	missing      []string // regions that did not have it then
}

func (c change) String() string {
	return fmt.Sprintf("from %.3f s to %.3f s, without %v", c.begin.Seconds(), c.end.Seconds(), c.missing)
}

// past is what has happened to the registry's shard.
type past struct {
	turns  tables.Turns
	losses tables.Losses
}

// lasts reports whether a change to an item must last. One that some region lacked is dropped if a later owner does not know it
// (docs/operations/ownership.md). One that a region has forgotten may be lost with it (docs/operations/restore.md).
func (p past) lasts(i *item, c change) bool {
	switch {
	case !c.acknowledged, p.losses.Forgotten(c.begin, c.end):
		return false
	case len(c.missing) == 0:
		return true
	}
	return p.turns.OnlyFlips(0, i.id.epoch(), math.MaxUint64) && !p.losses.Forgotten(0, c.end) && !p.losses.Split(tables.Forever)
}

// judge compares the items with what is listed in the end. It also returns how many it has found right.
func (p past) judge(items []*item, listed map[string]id) (flaws tables.Flaws, right int) {
	strangers := maps.Clone(listed)
	for _, i := range items {
		delete(strangers, i.name)
		got, there := listed[i.name]
		stays, goes := i.deleted.end == 0 && p.lasts(i, i.applied), i.existed && p.lasts(i, i.deleted)
		switch {
		case stays && !there:
			flaws.Add(verdict.Durable, "a job or table was applied, and is gone", fmt.Sprintf("%s as %v, applied %v", i.name, i.id, i.applied))
		case goes && there && got == i.id: // under another id, a late try has applied it again
			flaws.Add(verdict.Durable, "a job or table was deleted, and is back", fmt.Sprintf("%s as %v, deleted %v", i.name, i.id, i.deleted))
		case stays, goes:
			right++
		}
	}
	for _, name := range lists.SortedKeys(strangers) {
		flaws.Add(verdict.Durable, "nobody applied a job or table that is listed", name)
	}
	return flaws, right
}
