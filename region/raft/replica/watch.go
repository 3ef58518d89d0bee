package replica

import (
	"slices"
	"sync"

	"github.com/watershed-db/watershed/region/shard"
)

// watchers holds the observers of changes. The list is replaced as a whole, so notifying them holds no lock for long.
type watchers struct {
	mu   sync.Mutex
	list []*watcher
}

type watcher struct{ tell func(shard.Change) }

// Observe registers call for every later command that changes rows. The applying goroutine calls it in order; it must not
// block or retain its argument. stop unregisters it, but a call may still be running when stop returns.
func (r *Replica) Observe(call func(shard.Change)) (stop func()) {
	w := &watcher{call}
	ws := &r.watchers
	ws.mu.Lock()
	defer ws.mu.Unlock()
	ws.list = append(slices.Clip(ws.list), w)
	return func() {
		ws.mu.Lock()
		defer ws.mu.Unlock()
		ws.list = slices.DeleteFunc(slices.Clone(ws.list), func(x *watcher) bool { return x == w })
	}
}

// BetweenCommands calls do while the observers have heard of all that a Snapshot would have. Commands wait until it returns.
func (r *Replica) BetweenCommands(do func()) { r.instance.Load().machine.BetweenCommands(do) }

func (ws *watchers) notify(c shard.Change) {
	ws.mu.Lock()
	list := ws.list
	ws.mu.Unlock()
	for _, w := range list {
		w.tell(c)
	}
}
