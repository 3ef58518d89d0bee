package replica

import (
	"maps"
	"sync"

	"github.com/watershed-db/watershed/crdt"
)

// waits holds readable reasons why the leader's tasks are blocked.
type waits struct {
	sync.Mutex
	why map[crdt.GenerationID]string
}

// Wait records why this node is not sending a generation's rows; "" clears it.
func (r *Replica) Wait(id crdt.GenerationID, why string) {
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

// Waits returns what Wait has noted.
func (r *Replica) Waits() map[crdt.GenerationID]string {
	r.waits.Lock()
	defer r.waits.Unlock()
	return maps.Clone(r.waits.why)
}
