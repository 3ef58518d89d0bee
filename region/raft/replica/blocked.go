package replica

import (
	"maps"
	"sync"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// blockReasons holds readable reasons why the leader's tasks are blocked.
type blockReasons struct {
	sync.Mutex
	why map[crdt.GenerationID]string
	// warnings holds the latest warning about each fold that this node runs.
	warnings map[crdt.GenerationID]string
}

// SetBlocked records why this node is not sending a generation's rows; "" clears it.
func (r *Replica) SetBlocked(id crdt.GenerationID, why string) {
	r.waits.Lock()
	defer r.waits.Unlock()
	if why == "" {
		delete(r.waits.why, id)
		return
	}
	if r.waits.why == nil {
		r.waits.why = map[crdt.GenerationID]string{}
	}
	r.waits.why[id] = why
}

// Blocked returns what SetBlocked has noted.
func (r *Replica) Blocked() map[crdt.GenerationID]string {
	r.waits.Lock()
	defer r.waits.Unlock()
	return maps.Clone(r.waits.why)
}

// WarnOfFold records the latest warning about a generation's fold; "" clears it.
func (r *Replica) WarnOfFold(id crdt.GenerationID, what string) {
	r.waits.Lock()
	defer r.waits.Unlock()
	if r.waits.warnings == nil {
		r.waits.warnings = map[crdt.GenerationID]string{}
	}
	r.waits.warnings[id] = what
	if what == "" {
		delete(r.waits.warnings, id)
	}
}

// FoldWarning returns what WarnOfFold has noted.
func (r *Replica) FoldWarning(id crdt.GenerationID) string {
	r.waits.Lock()
	defer r.waits.Unlock()
	return r.waits.warnings[id]
}

// TakeSuspects returns the withheld rows that this replica has come across since the last call.
func (r *Replica) TakeSuspects() map[shard.Withholder]shard.Suspects {
	return r.instance.Load().machine.TakeSuspects()
}

// UnfitTotals returns for how many keys of a generation this replica has no memory to keep a total.
func (r *Replica) UnfitTotals(id crdt.GenerationID) uint64 {
	return r.instance.Load().machine.UnfitTotals(id)
}

// Caveats returns a bit for each rows.Caveat of a generation that this replica knows.
func (r *Replica) Caveats(id crdt.GenerationID) uint32 { return r.instance.Load().machine.Caveats(id) }

// LeftOut returns which rows of a generation this replica has left out.
func (r *Replica) LeftOut(id crdt.GenerationID) []shard.LeftOut {
	return r.instance.Load().machine.LeftOut(id)
}
