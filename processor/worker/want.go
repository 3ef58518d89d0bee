package worker

import (
	"maps"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/mutant"
)

// wanted says that somebody waits until a shard has taken the records below some offsets.
type wanted struct {
	shard int
	below map[crdt.Source]int64
}

// maxWanted is how many of them a feeder keeps that its task has not looked at yet. More wait for the next flush.
const maxWanted = 64

// Want flushes a shard's batch as soon as it holds the records of its sources below some offsets, without waiting for more.
// It returns at once, and does nothing for sources that another worker reads.
func (w *Worker) Want(shard int, generation crdt.GenerationID, below map[crdt.Source]int64) {
	for _, f := range w.feedersOf(generation) {
		select {
		case f.wanted <- wanted{shard, below}:
		default:
		}
	}
}

// want records what a caller is waiting for.
func (t *task) want(x wanted) {
	to := t.targets[x.shard]
	t.yields = time.Time{}
	for s, offset := range x.below {
		if _, ok := t.feed.Point(s); ok {
			to.wanted[s] = max(to.wanted[s], offset)
		}
	}
}

// waitedFor reports whether the shard's batch holds all that somebody waits for of a source.
func (t *task) waitedFor(to *target) bool {
	if mutant.On("waits-for-the-next-flush") {
		return false
	}
	for s, offset := range to.wanted {
		if p, _ := t.feed.Point(s); p.Offset >= offset {
			return true
		}
	}
	return false
}

// sent forgets the awaited records that are now in flight.
func (t *task) sent(to *target) {
	maps.DeleteFunc(to.wanted, func(s crdt.Source, offset int64) bool {
		p, _ := t.feed.Point(s)
		return p.Offset >= offset
	})
}
