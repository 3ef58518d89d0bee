package emission

import (
	"sync"
	"time"

	"github.com/watershed-db/watershed/region/shard"
)

// Rejected counts the rows that an outlet's target could not take, since this node began to lead the shard.
type Rejected struct {
	Sink  string
	Rows  uint64
	Where string // they were put instead
	// Why and At are those of the last one. Why may quote the row.
	Why string
	At  time.Time
}

// rejections is a Rejected that is safe for concurrent use.
type rejections struct {
	mu  sync.Mutex
	sum Rejected
}

func (r *rejections) add(rows int, where, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sum = Rejected{Rows: r.sum.Rows + uint64(rows), Where: where, Why: why, At: time.Now()}
}

func (r *rejections) get() Rejected {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sum
}

// Rejected lists the outlets of a generation that have put rows aside.
func (e *Emission) Rejected(g *shard.Generation) (list []Rejected) {
	for sink := range g.Outboxes() {
		r, runs := e.runners.Runner(outletID{g.ID, sink})
		if !runs {
			continue
		}
		if sum := r.rejected.get(); sum.Rows > 0 {
			sum.Sink = sink
			list = append(list, sum)
		}
	}
	return list
}
