// Package stepdown hands a node's shards to another region when the node can't write to a sink and that region can.
// DESIGN.md gives the reasons.
package stepdown

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/wan/autoflip"
)

const (
	lookEvery = 500 * time.Millisecond
	// stuckAfter is how long rows may be due without progress before the sinks are tried.
	stuckAfter = 900 * time.Millisecond
	// roundPause is the pause between two comparisons.
	roundPause = 1500 * time.Millisecond
)

// Shard is a shard that this node leads and its region owns, as one look finds it.
type Shard struct {
	ID    keyspace.ShardID
	Epoch uint64
	// Outlets has those that only the owner writes to, each with the name of its job.
	Outlets map[Outlet]string
	Due     []stall.Observation
	Flips   *autoflip.Shard
	// Unread has the jobs that go on without some of this region's own partitions.
	Unread []crdt.GenerationID
}

// Source is a shard that this node leads.
type Source interface {
	// Applied returns the index of the last command that the shard has applied. Only a command changes its epoch, or makes rows due.
	Applied() uint64
	// Look describes the shard. It returns false unless the region owns it, and there is another region.
	Look() (Shard, bool)
}

// Options says what a Watch works on.
type Options struct {
	// Try returns why this node can't write to an outlet.
	Try func(context.Context, Outlet) error
	// Ask has all nodes of the other regions try some outlets, and returns the responses that it gets.
	Ask func(context.Context, []Outlet) []Response
	// Local reports whether an outlet writes to the Kafka of whichever region owns the shard.
	Local func(Outlet) bool
}

// Watch watches the outlets of one node.
type Watch struct {
	o Options

	mu         sync.Mutex
	shards     []followed
	downForAll map[Outlet]time.Time // when a stuck outlet last failed the trials of all other regions
}

// followed is a Source with the result of the last look at it.
type followed struct {
	source  Source
	applied uint64 // before that look
	quiet   bool   // it has found no rows to send
	last    watched
}

// watched is a Shard with what earlier looks have found under the same epoch. It is immutable.
type watched struct {
	Shard
	progress map[Outlet]progress // of the outlets that have rows to send
}

// progress is how far an outlet has come, and from when on it is stuck if it comes no further.
type progress struct {
	done, steps int64
	stuckFrom   time.Time
	writes      writes
}

// New returns a Watch that is not running.
func New(o Options) *Watch {
	return &Watch{o: o}
}

// Follow watches a shard until ctx ends. It is a task of the shard's leader.
func (w *Watch) Follow(ctx context.Context, s Source) {
	w.mu.Lock()
	w.shards = append(w.shards, followed{source: s})
	w.mu.Unlock()
	<-ctx.Done()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shards = slices.DeleteFunc(w.shards, func(f followed) bool { return f.source == s })
}

// Run watches until ctx ends.
func (w *Watch) Run(ctx context.Context) {
	stuck, urgent := make(chan struct{}), make(chan struct{}, 1)
	defer clock.Beside(ctx, func(ctx context.Context) { w.rounds(ctx, stuck, urgent) })()
	for failed := 0; clock.Sleep(ctx, clock.Next(lookEvery)); {
		now := time.Now()
		shards := w.lookAtActive(now)
		if len(stuckOutlets(shards, now)) > 0 {
			clock.Wake(stuck)
		}
		failing := len(w.failingOutlets(shards))
		if failing > failed {
			clock.Wake(urgent)
		}
		failed = failing
	}
}

// rounds runs a round for each signal, until ctx ends. Only an urgent one cuts the pause after a round short.
func (w *Watch) rounds(ctx context.Context, stuck, urgent <-chan struct{}) {
	var ended time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-urgent:
		case <-stuck:
			if time.Since(ended) < roundPause {
				continue
			}
		}
		w.round(ctx)
		ended = time.Now()
	}
}

// look brings all shards up to date, and returns those that the region owns.
func (w *Watch) look(now time.Time) []watched {
	return w.lookAt(now, func(*followed) bool { return true })
}

// lookAtActive is look without the shards that can't be stuck: they had no rows to send, and have applied nothing since.
func (w *Watch) lookAtActive(now time.Time) []watched {
	return w.lookAt(now, func(f *followed) bool { return !f.quiet || f.applied != f.source.Applied() })
}

func (w *Watch) lookAt(now time.Time, wanted func(*followed) bool) (list []watched) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range w.shards {
		f := &w.shards[i]
		if !wanted(f) {
			continue
		}
		f.applied = f.source.Applied()
		if s, owned := f.source.Look(); owned {
			s.Flips.Owned(s.Epoch)
			f.last = f.last.next(s, now, w.o.Local)
			list = append(list, f.last)
		} else {
			f.last = watched{}
		}
		f.quiet = len(f.last.progress) == 0
	}
	return list
}

// next returns what is known of a shard after another look.
func (was watched) next(s Shard, now time.Time, local func(Outlet) bool) watched {
	if was.Epoch != s.Epoch {
		was = watched{}
	}
	is := watched{Shard: s, progress: map[Outlet]progress{}}
	for _, due := range s.Due {
		o := Outlet{due.Generation, due.Subject}
		if _, owned := s.Outlets[o]; !owned || due.Kind != stall.Rows {
			continue
		}
		p := progress{done: due.Done, steps: due.Steps, stuckFrom: now.Add(stuckAfter)}
		if due.Cause == "" {
			p.stuckFrom = p.stuckFrom.Add(due.Pace)
		}
		if old, ok := was.progress[o]; ok && old.done == p.done && old.steps == p.steps {
			p.writes = old.writes
			if old.stuckFrom.Before(p.stuckFrom) {
				p.stuckFrom = old.stuckFrom
			}
		}
		p.writes = p.writes.next(now, due, local(o))
		p.writes.unread = local(o) && slices.Contains(s.Unread, o.Generation)
		is.progress[o] = p
	}
	return is
}

// stuckOutlets lists the outlets that have made no progress on some shard since before a time.
func stuckOutlets(shards []watched, at time.Time) []Outlet {
	stuck := map[Outlet]bool{}
	for _, s := range shards {
		for o, p := range s.progress {
			if !at.Before(p.stuckFrom) {
				stuck[o] = true
			}
		}
	}
	return slices.Collect(maps.Keys(stuck))
}

// stuckSince returns since when any of some outlets has been stuck on any shard.
func stuckSince(shards []watched, outlets []Outlet, now time.Time) time.Time {
	since := now
	for _, s := range shards {
		for o, p := range s.progress {
			if slices.Contains(outlets, o) && p.stuckFrom.Before(since) {
				since = p.stuckFrom
			}
		}
	}
	return since
}

// round compares this node with those of the other regions, and hands over the shards that are better off there. That includes shards
// without rows to send, since their next rows would wait too.
func (w *Watch) round(ctx context.Context) {
	began := time.Now()
	shards := w.look(began)
	stuck := stuckOutlets(shards, began)
	if len(stuck) == 0 {
		return
	}
	jobs := map[Outlet]string{}
	for _, s := range shards {
		maps.Copy(jobs, s.Outlets)
	}
	rest := lists.Filter(slices.Collect(maps.Keys(jobs)), func(o Outlet) bool { return !slices.Contains(stuck, o) })
	v := w.compare(ctx, stuck, rest)

	now := time.Now()
	shards = w.look(now)
	stuck = lists.Filter(stuckOutlets(shards, began), func(o Outlet) bool { return v.failed[o] != nil })
	reasons := lists.Map(stuck, func(o Outlet) string { return fmt.Sprintf("sink %s of job %s: %v", o.Name, jobs[o], v.failed[o]) })
	slices.Sort(reasons)
	cause, since := v.causeOf(stuck), stuckSince(shards, stuck, now)
	// All shards flip at once, since each flip waits a second for the sink that does not respond. The next round repeats those that fail.
	lists.Concurrently(shards, func(s watched) error {
		return s.Flips.Report(ctx, autoflip.Fault{Cause: cause, Began: since, Detail: strings.Join(reasons, "; "), Healthy: v.healthy(s.ID, stuck)})
	})
}

// healthy returns the regions whose leader of a shard is better off than this node, and can write to one of the stuck outlets.
func (v verdict) healthy(id keyspace.ShardID, stuck []Outlet) (regions []crdt.RegionID) {
	for _, r := range v.better {
		if slices.Contains(r.Shards, id) && slices.ContainsFunc(stuck, r.passes) {
			regions = append(regions, r.Region)
		}
	}
	slices.Sort(regions)
	return regions
}
