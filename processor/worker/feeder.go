package worker

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/fieldstats"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// feeder works the sources of one region in one generation. It runs a task group of main tasks, and one task for each shard that was left
// behind.
type feeder struct {
	w      *Worker
	job    *plan.Plan
	id     crdt.GenerationID
	origin crdt.RegionID // the region whose sources these are
	log    log.Readable  // where they are read from
	shards keyspace.ShardRange
	file   []byte
	suffix string // see Assigned
	logger hclog.Logger
	done   context.CancelFunc
	ctx    context.Context // ends when the feeder is stopped; set by run, before any task begins
	tasks  sync.WaitGroup
	// rejoined gets a value when the main tasks have one more shard to feed, and are to begin again for that.
	rejoined chan struct{}
	sides    atomic.Pointer[Sides] // as last assigned
	stops    atomic.Pointer[stops] // the same
	// omissions limits the log's lines about records that are left out.
	omissions clock.LogLimiter
	limiter   limiter // of all its tasks

	topics     []string // see countedTopics
	census     *census
	registered registered

	mu struct {
		sync.Mutex
		sources    map[crdt.Source]Source
		changed    chan struct{} // closed when the tasks have to begin again
		parked     map[int]bool
		at         map[crdt.Source]sourceProgress // the main tasks' progress in each source
		read       map[crdt.Source]EmptyRange     // how far others have read the logs
		reads      map[crdt.Source]bool           // sources whose logs are being read
		stopped    map[crdt.Source]error          // why a source is stopped: its log does not fit, or no shard takes its records
		batch      int                            // bytes that a shard's batch may grow to
		stop       bool
		deferrals  deferrals
		suspended  map[uint16]suspension // by input
		omitted    map[omissionKind]Omission
		fieldStats map[crdt.Source]*fieldstats.Stats
		changes    map[crdt.Source]map[string]noticedChange // by What
		answered   map[key]int64                            // see Report

		upstream map[crdt.Source][]Upstream // see Assigned
		passed   map[crdt.Source][]int64    // see Assigned
		suspects map[crdt.Source]*suspect
		skips    map[crdt.Source]int64 // see Assigned
		halts    map[crdt.Source]halt
	}
}

// sourceProgress is a main task's progress in a source when it last looked.
type sourceProgress struct {
	offset int64
	read   EmptyRange
	end    int64 // of the log; -1 until the log reports it
	idle   bool
	waits  string
	heard  time.Time // when the last record came

	unanswered bool // it waits for its function
	fails      bool // waits is an error
}

func newFeeder(w *Worker, j *plan.Plan, a Assigned) *feeder {
	f := &feeder{w: w, job: j, id: a.Generation, origin: a.Origin, log: w.log(a.Origin), file: a.File, suffix: a.Suffix,
		shards: job.ShardsOf(a.Pinned, w.config.Shards), logger: w.logger.With("job", j.Name), rejoined: make(chan struct{}, 1)}
	f.limiter.setRate(time.Now(), a.Rate)
	f.topics = f.countedTopics()
	f.census = w.censusOf(f)
	if f.copied() {
		f.logger = f.logger.With("of", a.Origin)
	}
	f.mu.deferrals, f.mu.suspended = deferrals{}, make(map[uint16]suspension)
	f.sides.Store(&a.Sides)
	f.setStops(a.Stops)
	f.mu.changed, f.mu.answered = make(chan struct{}), make(map[key]int64)
	f.mu.batch, f.mu.passed, f.mu.suspects = maxBatch, a.Passed, make(map[crdt.Source]*suspect)
	f.mu.skips, f.mu.halts = a.Skips, make(map[crdt.Source]halt)
	f.mu.parked, f.mu.omitted = make(map[int]bool), make(map[omissionKind]Omission)
	f.mu.fieldStats = make(map[crdt.Source]*fieldstats.Stats)
	f.mu.changes = make(map[crdt.Source]map[string]noticedChange)
	f.mu.at, f.mu.reads, f.mu.stopped = make(map[crdt.Source]sourceProgress), make(map[crdt.Source]bool), make(map[crdt.Source]error)
	f.mu.sources, f.mu.read, f.mu.upstream = bySource(a.Sources), a.Read, a.Upstream
	return f
}

// copied reports whether the sources are another region's, read from a copy of its log.
func (f *feeder) copied() bool { return f.origin != f.w.config.Region.ID }

func bySource(list []Source) map[crdt.Source]Source {
	out := make(map[crdt.Source]Source, len(list))
	for _, s := range list {
		out[s.ID] = s
	}
	return out
}

// assign takes over a new assignment of the same job file. It returns false if the file is another one, or its rules or a source's cutover are.
func (f *feeder) assign(a Assigned) bool {
	moved := func(s Source) bool {
		return f.job.Predecessor != nil && f.job.Predecessor.Cutover[s.ID] != a.Cutover[s.ID]
	}
	raised := f.job.Rules != 0 && f.job.Rules != max(a.Format, format.Previous)
	if !bytes.Equal(f.file, a.File) || raised || slices.ContainsFunc(a.Sources, moved) {
		return false
	}
	f.limiter.setRate(time.Now(), a.Rate)
	f.sides.Store(&a.Sides)
	f.setStops(a.Stops) // after the sides, which are for the records beyond the stops
	f.mu.Lock()
	defer f.mu.Unlock()
	if sources := bySource(a.Sources); !maps.Equal(sources, f.mu.sources) {
		for s := range f.mu.sources {
			if _, ok := sources[s]; !ok {
				delete(f.mu.at, s)
				delete(f.mu.reads, s)
				f.resumeLocked(s)
			}
		}
		f.mu.sources = sources
		f.restartLocked()
	}
	f.mu.read, f.mu.upstream = a.Read, a.Upstream
	f.passLocked(a.Passed)
	f.skipLocked(a.Skips)
	return true
}

// position returns where to resume reading a source's log from a point.
func (f *feeder) position(s *Source, at crdt.Point) log.Position {
	f.mu.Lock()
	defer f.mu.Unlock()
	read := max(f.mu.read[s.ID].Beyond(at.Offset), f.mu.at[s.ID].read.Beyond(at.Offset))
	return log.Position{Partition: partition(s.ID), TopicID: s.Topic, Offset: at.Offset, Last: at.Last, Read: read}
}

// heard returns when the last record before offset came from a source, or the current time if that is not known.
func (f *feeder) heard(now time.Time, s crdt.Source, offset int64) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if at, ok := f.mu.at[s]; ok && at.offset == offset {
		return at.heard
	}
	return now
}

func (f *feeder) restartLocked() {
	close(f.mu.changed)
	f.mu.changed = make(chan struct{})
}

// work returns the sources to work, in order, and a channel that is closed when the list has changed.
func (f *feeder) work() ([]Source, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []Source
	for id, s := range f.mu.sources {
		if f.mu.stopped[id] == nil {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b Source) int { return crdt.CompareSources(a.ID, b.ID) })
	return out, f.mu.changed
}

// run works until ctx ends or stop is called.
func (f *feeder) run(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	f.mu.Lock()
	f.ctx, f.done = ctx, cancel
	if f.mu.stop {
		cancel()
	}
	f.mu.Unlock()
	defer f.w.sideWriters.closeWork(work{f.id, f.origin})
	defer f.forgetParked()
	defer f.forgetChanges()
	defer f.forgetHalts()
	defer f.tasks.Wait()
	defer cancel()
	if c, ok := f.log.(log.Cluster); ok && !f.copied() {
		f.tasks.Go(func() { f.recheckStopped(ctx, c) })
	}
	if _, pipes := f.job.First().Body.(*plan.Pipe); pipes {
		f.runPipe(ctx)
		return
	}
	f.runTaskGroups(ctx)
}

func (f *feeder) stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.stop = true
	if f.done != nil {
		f.done()
	}
}

// A task that made no progress pauses between two tries.
const (
	firstPause = 20 * time.Millisecond
	maxPause   = 2 * time.Second
	// warnEvery is the least time between two warnings about a task that keeps failing.
	warnEvery = time.Minute
)

// repeat calls once until ctx ends or once returns errDone. While once fails quickly, the pauses between calls grow.
func (f *feeder) repeat(ctx context.Context, once func() error) {
	backoff, warned := clock.Backoff{First: firstPause, Last: maxPause}, time.Time{}
	for ctx.Err() == nil {
		began := time.Now()
		err := once()
		switch {
		case err == errDone || ctx.Err() != nil:
			return
		case time.Since(began) > 2*maxPause:
			backoff.Reset()
		}
		switch {
		case err == nil:
		case backoff.Pause() == maxPause && time.Since(warned) >= warnEvery:
			warned = time.Now()
			f.logger.Warn("the worker can't run the job; retrying", "error", phrases.ForLog(f.logger, err))
		default:
			f.logger.Debug("task begins again", "error", err, "pause", backoff.Pause())
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// park leaves a shard behind and starts the task that will catch it up.
func (f *feeder) park(shard int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.parked[shard] {
		return
	}
	f.mu.parked[shard] = true
	f.w.metrics.parked.Inc()
	f.logger.Warn("a shard takes no writes and is left behind", "shard", shard)
	f.tasks.Go(func() {
		f.repeat(f.ctx, func() error { return newTask(f, shard).run(f.ctx) })
	})
}

// caughtUp reports whether a task that feeds a shard alone, and has reached the offsets at, is so close to the main task that both can go on as
// one. What lies between them is read again for that, while the other shards wait. That costs less than two tasks that read the same
// records, if there are few, or if the logs have at least as many that the main task has not read either. A shard that has taken nothing yet
// may still be one that takes no writes: it is near only if it lacks nothing.
func (f *feeder) caughtUp(at map[crdt.Source]int64, takes bool) bool {
	const few = 4096
	f.mu.Lock()
	defer f.mu.Unlock()
	for s, main := range f.mu.at {
		if f.mu.stopped[s] != nil {
			continue // nobody reads it
		}
		most := int64(0)
		if takes {
			most = max(few, main.end-main.offset)
		}
		if off, ok := at[s]; !ok || main.offset-off > most {
			return false
		}
	}
	return true
}

// rejoin makes the main tasks resume feeding a shard that was left behind.
func (f *feeder) rejoin(shard int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.mu.parked, shard)
	f.w.metrics.parked.Dec()
	f.logger.Info("a shard has caught up", "shard", shard)
	clock.Wake(f.rejoined)
}

// forgetParked removes the shards that are still left behind from the metric.
func (f *feeder) forgetParked() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.w.metrics.parked.Sub(float64(len(f.mu.parked)))
	clear(f.mu.parked)
}

func (f *feeder) isParked(shard int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.parked[shard]
}

// stopSource stops a source in this worker, because its log does not fit the shards' points or the shards refuse its records. It
// logs an error, and the next report tells the coordinator.
func (f *feeder) stopSource(s crdt.Source, why error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.stopped[s] == nil {
		f.mu.stopped[s], f.mu.reads[s] = why, false
		f.w.metrics.stopped.Inc()
		level := hclog.Error
		if f.copied() { // this happens again and again while the region is lost, and the coordinator logs it now and then
			level = hclog.Debug
		}
		f.logger.Log(level, "source stopped", "source", s.String(), "error", why)
		f.restartLocked()
	}
}

// batchBytes returns how large a shard's batch may grow.
func (f *feeder) batchBytes() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.batch
}

// shrink halves the size of the next batches. It returns false if they can't get any smaller.
func (f *feeder) shrink() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.batch <= minBatch {
		return false
	}
	f.mu.batch = max(f.mu.batch/2, minBatch)
	f.logger.Warn("a shard refused a batch as too large; sending smaller ones", "batch_bytes", f.mu.batch)
	return true
}

func (f *feeder) report(out []Report) []Report {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.forgetFieldStatsLocked()
	for s := range f.mu.sources {
		r := Report{Generation: f.id, Source: s, LogEnd: -1, Reads: f.mu.reads[s],
			Omitted: f.omittedLocked(s), Answered: f.mu.answered[key{int(s.Input), partition(s)}]}
		if why := f.mu.stopped[s]; why != nil {
			r.Stopped, r.Cause = why.Error(), log.CauseOf(why)
		}
		if at, ok := f.mu.at[s]; ok {
			r.Offset, r.Read, r.LogEnd, r.Idle, r.Waits = at.offset, at.read.Beyond(at.offset), at.end, at.idle, at.waits
			r.Unanswered, r.Fails = at.unanswered, at.fails || at.unanswered
		}
		r.FieldStats = f.fieldStatsLocked(s)
		f.reportSuspectLocked(&r)
		f.reportHaltLocked(&r)
		out = append(out, r)
	}
	return out
}

// partition returns the partition of the region's cluster that a source reads.
func partition(s crdt.Source) log.Partition { return log.Partition{Topic: s.Topic, Index: s.Partition} }
