package topic

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/log"
)

// inspectEvery is the pause between two inspections of a node's topics.
const inspectEvery = timing.TopicInspection

// watcher notices when topics lose records. It inspects those of all the node's open outlets at once, so its cost does not grow with
// the shards. A false alarm costs a repair that writes nothing.
type watcher struct {
	cluster log.Inspector // nil if the cluster is none

	mu      sync.Mutex
	topics  map[string]*watchedTopic // they outlive their outlets, which the failure of a broker closes
	watches map[*watch]bool
	stop    context.CancelFunc // ends the inspections; nil while there is no watch
	// extentBytes bounds the extents in a cursor. It falls when the cluster rejects one.
	extentBytes int
}

// watchedTopic is what a node knows of a topic.
type watchedTopic struct {
	name     string
	extent   log.Extent
	losses   uint64
	lastLoss error
	// accounted has, by the ID of an outlet, the number of losses that its last cursor accounts for.
	accounted map[string]uint64
}

// raise notes that a partition has reached a mark. Of two leader epochs it keeps the earlier one, which has yet to be compared.
func (t *watchedTopic) raise(partition int, to log.Mark) {
	for len(t.extent.Marks) <= partition {
		t.extent.Marks = append(t.extent.Marks, log.Mark{})
	}
	m := &t.extent.Marks[partition]
	m.End = max(m.End, to.End)
	if to.EpochEnd > 0 && (m.EpochEnd == 0 || to.Epoch < m.Epoch || (to.Epoch == m.Epoch && to.EpochEnd > m.EpochEnd)) {
		m.Epoch, m.EpochEnd = to.Epoch, to.EpochEnd
	}
}

func (t *watchedTopic) copyExtent() log.Extent {
	return log.Extent{ID: t.extent.ID, Marks: slices.Clone(t.extent.Marks)}
}

// lose notes a loss, and what is known of the topic after it. The caller holds the lock.
func (w *watcher) lose(t *watchedTopic, why error, now log.Extent) {
	t.extent, t.lastLoss = now, fmt.Errorf("topic %s: %w", t.name, why)
	t.losses++
	for x := range w.watches {
		if slices.Contains(x.topics, t) {
			x.notify()
		}
	}
}

// topic returns what is known of a topic that has just been found with an id. The caller holds the lock.
func (w *watcher) topic(name string, id log.TopicID) *watchedTopic {
	t := w.topics[name]
	if t == nil {
		t = &watchedTopic{name: name, accounted: map[string]uint64{}}
		w.topics[name] = t
	}
	if t.extent.ID.Contradicts(id) {
		w.lose(t, log.ErrTopicReplaced, log.Extent{})
	}
	if id != (log.TopicID{}) {
		t.extent.ID = id
	}
	return t
}

// add begins to inspect a watch's topics. The caller holds the lock.
func (w *watcher) add(x *watch) {
	w.watches[x] = true
	if w.stop != nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	w.stop = stop
	go func() {
		for w.inspect(ctx); clock.Sleep(ctx, inspectEvery); {
			w.inspect(ctx)
		}
	}()
}

func (w *watcher) remove(x *watch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.watches, x)
	if len(w.watches) == 0 && w.stop != nil {
		w.stop()
		w.stop = nil
	}
}

// inspect compares the watched topics with what was known before it asks, since writers go on meanwhile. It returns what it has found.
func (w *watcher) inspect(ctx context.Context) map[string]log.Inspection {
	earlier, losses := map[string]log.Extent{}, map[string]uint64{}
	w.mu.Lock()
	for x := range w.watches {
		for _, t := range x.topics {
			if _, has := earlier[t.name]; !has {
				earlier[t.name], losses[t.name] = t.copyExtent(), t.losses
			}
		}
	}
	w.mu.Unlock()
	found, _ := w.cluster.Inspect(ctx, earlier) // a cluster that is down is for the writers to report

	w.mu.Lock()
	defer w.mu.Unlock()
	for name, now := range found {
		switch t := w.topics[name]; {
		case t.losses != losses[name]:
		case now.Loss != nil:
			w.lose(t, now.Loss, now.Extent)
		default:
			t.advance(earlier[name], now.Extent)
		}
	}
	return found
}

// advance takes an extent that was found to include an earlier one.
func (t *watchedTopic) advance(earlier, now log.Extent) {
	if now.ID != (log.TopicID{}) {
		t.extent.ID = now.ID
	}
	for i, mark := range now.Marks {
		if i < len(earlier.Marks) && mark.EpochEnd > 0 {
			if m, compared := &t.extent.Marks[i], earlier.Marks[i]; m.Epoch == compared.Epoch && m.EpochEnd == compared.EpochEnd {
				m.EpochEnd = 0
			}
		}
		t.raise(i, mark)
	}
}
