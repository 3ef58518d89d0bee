package worker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
)

// No watermark waits for a partition that a shard does not know. So a shard gets no record that takes time further until it knows all
// partitions that were there when the record was read. Those that are added later have only later records.

const (
	// firstCountWithin bounds the first try to count partitions. The next one may ask another broker, and gets twice as long.
	firstCountWithin = 500 * time.Millisecond
	// warnOfCountAfter is longer than the coordinator takes to register a partition.
	warnOfCountAfter = 10 * time.Second
	// idleCountAge is how old a count may be that lets sources be idle. In a job that can't correct its rows, an idle source vouches
	// for no later time than arrivalMargin ago.
	idleCountAge = arrivalMargin / 2
)

// census is the last count of the partitions of some topics in one origin. The jobs that read those share it.
type census struct {
	turn   chan struct{} // has a value while somebody uses the other fields
	asked  time.Time
	counts map[string]int32
}

// censusOf returns that of a feeder's topics. The caller holds w.mu.
func (w *Worker) censusOf(f *feeder) *census {
	for _, other := range w.mu.feeders {
		if other.origin == f.origin && slices.Equal(other.topics, f.topics) {
			return other.census
		}
	}
	return &census{turn: make(chan struct{}, 1)}
}

// countedTopics returns the topics whose new partitions can hold a job's time back, sorted.
func (f *feeder) countedTopics() (topics []string) {
	for _, in := range f.job.Sources() {
		if !in.Clock {
			topics = append(topics, in.Topic)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// countPartitions returns the answer to a question that was not asked before a moment.
func (f *feeder) countPartitions(ctx context.Context, since time.Time) (map[string]int32, error) {
	c := f.census
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if c.asked.Before(since) {
		asked := time.Now()
		counts, err := f.w.config.Partitions(ctx, f.origin, f.topics)
		if err != nil {
			return nil, fmt.Errorf("the log does not tell the partitions of %s: %w", strings.Join(f.topics, ", "), err)
		}
		c.asked, c.counts = asked, counts
	}
	return c.counts, nil
}

// registered has, for each shard, how many partitions of each input it is known to have of the feeder's origin.
type registered struct {
	mu sync.Mutex
	of map[int]map[int]int32
}

// noteRegistered takes the points of a shard.
func (f *feeder) noteRegistered(shard int, points crdt.Frontier) {
	counts := map[int]int32{}
	for s := range points {
		if s.Region == f.origin {
			counts[int(s.Input)] = max(counts[int(s.Input)], s.Partition+1)
		}
	}
	f.registered.mu.Lock()
	defer f.registered.mu.Unlock()
	if f.registered.of == nil {
		f.registered.of = map[int]map[int]int32{}
	}
	f.registered.of[shard] = counts
}

// unregistered returns an error that names a partition of which a shard is not known to have heard, or nil.
func (f *feeder) unregistered(shard int, counts map[string]int32) error {
	f.registered.mu.Lock()
	defer f.registered.mu.Unlock()
	for i, in := range f.job.Sources() {
		if has := f.registered.of[shard][i]; has < counts[in.Topic] {
			return fmt.Errorf("it waits until region %s has registered the new partition %d of topic %s", f.origin, has, in.Topic)
		}
	}
	return nil
}

// checkPartitions fails unless some shards know all partitions that were there at a moment.
func (f *feeder) checkPartitions(ctx context.Context, since time.Time, shards ...int) error {
	if f.w.config.Partitions == nil {
		return nil
	}
	counts, err := f.countPartitions(ctx, since)
	if err != nil {
		return err
	}
	for _, shard := range shards {
		if f.unregistered(shard, counts) == nil {
			continue
		}
		if progress, err := f.w.region.Points(ctx, shard, f.id); err == nil {
			f.noteRegistered(shard, progress.Points)
		}
		if err := f.unregistered(shard, counts); err != nil && !f.w.config.ForgoesPartitions(f.id, f.origin) {
			return err
		}
	}
	return nil
}

// awaitPartitions returns once checkPartitions succeeds for a shard, and reports whether that was before ctx ended.
func (f *feeder) awaitPartitions(ctx context.Context, since time.Time, shard int) bool {
	backoff := clock.Backoff{First: firstPause, Last: hastyEndsInterval}
	warnAt := since.Add(warnOfCountAfter)
	for within := firstCountWithin; ; within = min(2*within, maxTry) {
		trying, cancel := context.WithTimeout(ctx, within)
		err := f.checkPartitions(trying, since, shard)
		cancel()
		if err == nil {
			return true
		}
		if now := time.Now(); now.After(warnAt) && ctx.Err() == nil {
			f.logger.Warn("records wait until the shard knows all partitions of their topics", "shard", shard, "error", err)
			warnAt = now.Add(time.Minute)
		}
		if !backoff.Sleep(ctx) {
			return false
		}
	}
}

// passesTimeAnywhere reports whether any record may take the job's time further than it can be taken back, and not only one that passes a
// milestone. A session may end at any time. A region that can't reach this one cuts by time, and can't ask for new partitions.
func (f *feeder) passesTimeAnywhere() bool {
	return f.job.SessionGap() > 0 || (f.job.Consistent && f.w.config.Replicated && !f.job.Scope.Regional)
}

// awaitedPartition returns "", or why time must not go on without the task's sources, however quiet they are.
func (t *task) awaitedPartition(ctx context.Context, asked time.Time) string {
	if !t.f.passesTimeAnywhere() && t.f.job.Milestone(asked.UnixMilli()) == crdt.MinTime { // no row depends on time
		return ""
	}
	var shards []int
	for _, id := range t.f.shards.IDs() {
		if !t.skips(int(id)) {
			shards = append(shards, int(id))
		}
	}
	if err := t.f.checkPartitions(ctx, asked.Add(-idleCountAge), shards...); err != nil {
		return err.Error()
	}
	return ""
}
