package worker

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/flush"
)

const (
	// maxSearched bounds the slots that are searched for a read's keys. A larger batch is taken to have them.
	maxSearched = 2048
	// maxDemands is how many demands a task keeps that it has not looked at yet, beside one for each shard. More are lost.
	maxDemands = 64
)

// demand is a demand on its way to a task.
type demand struct {
	flush.Demand
	answers chan<- flush.Offsets // has room for the answer; nil if none is wanted
}

// Demand passes a demand to the tasks of its job. For one by keys it returns offsets at which the shard has the records that are being
// flushed for it, and leaves out tasks that are behind their logs, can't afford the flush, or have not answered when ctx ends. For others
// it does not wait.
func (w *Worker) Demand(ctx context.Context, d flush.Demand) flush.Offsets {
	tasks, asked := w.tasksOf(d.Generation), 0
	var answers chan flush.Offsets
	if d.ByKeys() {
		answers = make(chan flush.Offsets, len(tasks))
	}
	for _, t := range tasks {
		if at := t.reached.Load(); d.ByKeys() && (at == nil || time.Since(*at) > flush.MaxWait+w.config.FlushInterval) {
			continue // all is flushed, or the task is too busy to be asked
		}
		select {
		case t.demands <- demand{d, answers}:
			asked++
		default:
		}
	}
	all := flush.Offsets{}
	for ; answers != nil && asked > 0; asked-- {
		select {
		case at := <-answers:
			maps.Copy(all, at)
		case <-ctx.Done():
			return all
		}
	}
	return all
}

// tasksOf returns the main tasks that work a generation, or any if that is zero.
func (w *Worker) tasksOf(generation crdt.GenerationID) (out []*task) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for t := range w.mu.tasks {
		if t.f.id == generation || generation == (crdt.GenerationID{}) {
			out = append(out, t)
		}
	}
	return out
}

// takeDemands makes demands reach a task until stop is called.
func (w *Worker) takeDemands(t *task) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.tasks[t] = true
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.mu.tasks, t)
	}
}

// demanded notes who waits. It reports whether a batch may be due sooner now.
func (t *task) demanded(d demand, now time.Time) bool {
	if d.Lasts() {
		for _, to := range t.targets {
			if d.Shard != to.shard && d.Shard != flush.AllShards {
				continue
			}
			if d.Watch {
				to.watched = now.Add(flush.WatchedFor)
			} else {
				to.followed = now.Add(flush.WatchedFor)
			}
		}
		return true
	}
	to := t.target(d.Shard)
	if to == nil {
		if d.ByKeys() {
			d.answers <- nil
		}
		return false
	}
	if d.ByKeys() {
		d.answers <- t.readKeys(to, d.Keys, now)
		return to.read
	}
	for s, offset := range d.Below {
		if d.BulkUpTo != 0 {
			t.feed.StampInBulk(s, offset, d.BulkUpTo)
		}
		// The least offset stays, so one that never comes hides no other. Those who wait for more ask again.
		if sent, ok := t.feed.Sent(to.shard, s); ok && sent < offset && (to.wanted[s] == 0 || offset < to.wanted[s]) {
			to.wanted[s] = offset
		}
	}
	return true
}

// readKeys marks a shard's batch as read if it has records of some keys. It returns offsets that the shard will soon have them at.
func (t *task) readKeys(to *target, keys [][]byte, now time.Time) flush.Offsets {
	if to.inFlight != nil && now.Sub(to.flushed) > t.f.w.config.FlushInterval {
		return nil // something holds the flush up, and would hold up the read
	}
	slots, large := t.f.job.First().Keys(), t.feed.BatchLen(to.shard) > maxSearched
	matches := func(key []byte) bool {
		_, found := slices.BinarySearchFunc(keys, slots.UserKey(key), bytes.Compare)
		return found || len(keys) == 0
	}
	if t.live(to) {
		if s, offset, ok := t.feed.Gathered(to.shard, func(key []byte) bool { return large || matches(key) }); ok {
			to.read = true
			if at, _ := t.f.w.due(t.batchOf(to, now)); !at.After(now) {
				return flush.Offsets{s: offset}
			}
		}
	}
	if a := to.inFlight; a != nil && len(a.Deltas) <= maxSearched &&
		slices.ContainsFunc(t.f.job.First().Own(a.Deltas), func(d crdt.Delta) bool { return matches(d.Slot.Key) }) {
		return flush.Offsets{a.Ranges[0].Source: a.Ranges[0].To.Offset}
	}
	return nil
}

// noteWanted marks a shard's batch as read once it holds all that somebody waits for of a source.
func (t *task) noteWanted(to *target) {
	maps.DeleteFunc(to.wanted, func(s crdt.Source, offset int64) bool {
		p, _ := t.feed.Point(s)
		there := p.Offset >= offset
		to.read = to.read || there
		return there
	})
}
