// Package worker reads the sources that the region's coordinator assigned to it, folds their records, and feeds the region's
// shards. It keeps nothing that can't be read again, and resumes from the shards' points, never from committed offsets.
//
// A worker runs one feeder per generation and origin. A feeder runs a main task over all shards, or several that divide its sources
// if one core is too few. A shard that takes no writes gets a task of its own, which catches it up when it is back, so that no shard
// holds up a source. A task is one goroutine that owns a batcher.Batcher; the goroutines around it read inputs and wait for shards.
// Whenever a shard refuses, an assignment changes or a log does not fit, the task drops what it holds and begins again at the
// shards' points. There is only this one way to resume, and it is used often.
package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/cputime"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/processor/outcome"
	"github.com/watershed-db/watershed/processor/plan"
)

// Reply is a shard's answer to an Advance.
type Reply uint8

// The replies.
const (
	Accepted Reply = iota + 1 // applied, or a duplicate
	Refused                   // it does not fit: the shard's points have moved, its horizon has passed records, or it does not know the generation
	Misfit                    // the shard holds another history of a source
)

var (
	// ErrTooLarge says that an Advance is larger than a shard accepts. A smaller one may fit.
	ErrTooLarge = errors.New("a batch of state updates exceeds the shard's size limit. It is retried in smaller batches; if even the smallest is too large, the job stops reading the partition")
	// ErrInvalid says that a shard will never accept an Advance, whoever leads it: this build or the log has a fault.
	ErrInvalid = errors.New("internal error or corrupt input partition: the shard rejected a batch of state updates as invalid, and a retry can't succeed")
)

// Region is what a worker needs of its region: its coordinator and its shards, wherever they are led.
type Region interface {
	// Session keeps up the session with the coordinator, whichever node that is, until ctx ends. It sends what report returns
	// at least once a second, and passes every assignment to take. It calls both from one goroutine.
	Session(ctx context.Context, report func() []Report, take func([]Assigned)) error
	// Points returns a shard's points in a generation.
	Points(ctx context.Context, shard int, generation crdt.GenerationID) (Progress, error)
	// Horizon returns a shard's horizon as this node knows it, without waiting. ok is false if the node has no copy of the
	// shard.
	Horizon(shard int, generation crdt.GenerationID) (h int64, ok bool)
	// Advance proposes a to a shard, and returns when it is durable or refused. misfits names the sources of a Misfit. After
	// ErrTooLarge and ErrInvalid it was not applied. An error with a method RetryAfter() time.Duration says that the shard is
	// busy, and when to try again. After any other error the outcome is unknown, and the same Advance may be tried again.
	Advance(ctx context.Context, shard int, a *crdt.Advance) (r Reply, misfits []crdt.Source, err error)
	// Idle flags sources as idle at marks. done is false if the shard is not at these marks. through is 0, or the time up to which no
	// more records are expected of them, in a job that follows the clock.
	Idle(ctx context.Context, shard int, generation crdt.GenerationID, at map[crdt.Source]crdt.Mark, through int64) (done bool, err error)
	// Awake removes idle flags. A source that has moved on has lost its flag already.
	Awake(ctx context.Context, shard int, generation crdt.GenerationID, at map[crdt.Source]crdt.Mark) error
}

// Progress is a shard's progress in a generation.
type Progress struct {
	Points crdt.Frontier
	Known  bool          // false if the shard has not heard of the generation yet
	Ahead  []crdt.Source // sources of which another region may have taken more
	Idle   []crdt.Source // sources that the shard holds as idle at their points
	// Horizon is the window end below which the shard holds nothing; crdt.MinTime if it is not known.
	Horizon int64
}

// Assigned is a worker's share of one generation's sources in one region.
type Assigned struct {
	Generation crdt.GenerationID
	Origin     crdt.RegionID // this region, or a lost one whose sources are continued here
	File       []byte
	Pinned     []job.Pinned // that the file is read with
	Format     uint32       // that is in force, as in job.LoadIn
	Sources    []Source
	Read       map[crdt.Source]EmptyRange // how far logs were read before, if that is known
	// Passed has the rising offsets of the records that verdicts have skipped.
	Passed map[crdt.Source][]int64
	// Skips has, for each source, the offset below which an operator has skipped the records that would halt it.
	Skips map[crdt.Source]int64
	// Stops has, for each source, the offset from which no record is read for now. It is empty unless the job is being rescaled.
	Stops map[crdt.Source]int64
	// Upstream holds the logs whose records reach a source through pipes.
	Upstream map[crdt.Source][]Upstream
	// Suffix ends the names of the job's consumer groups and transactions, after the job's name or the generation. Old jobs
	// have none.
	Suffix string
	Name   string  // of the generation in metrics; "" for its job's
	Start  *int64  // windows that begin earlier have no rows, whatever File says; nil if it takes all events
	Rate   float64 // records a second, over all of Sources; 0 is no limit
	Sides  Sides
	// Predecessor loads the generation whose state this one has converted. It is nil if there is none.
	Predecessor func() (*plan.Predecessor, error)
	Cutover     map[crdt.Source]int64 // the Predecessor's
}

// load returns the plan that the records are evaluated by.
func (a Assigned) load() (*plan.Plan, error) {
	j, err := job.LoadIn(a.Format, "job", a.File, a.Pinned)
	if err != nil {
		return nil, err
	}
	j = j.From(*cmp.Or(a.Start, new(int64(crdt.MinTime))))
	if a.Predecessor == nil {
		return j, nil
	}
	predecessor, err := a.Predecessor()
	return j.After(predecessor), err
}

// EmptyRange is a stretch of a log that was read and holds no records, only transaction markers and aborted records. A point lies
// right after the last record, and retention may have deleted the log up to the end of the stretch.
type EmptyRange struct{ From, To int64 }

// Beyond returns how far a log was read by a reader whose point is at offset.
func (r EmptyRange) Beyond(offset int64) int64 {
	if offset < r.From {
		return offset
	}
	return max(offset, r.To)
}

// Source is one source for the worker to read.
type Source struct {
	ID    crdt.Source
	First crdt.Point
	Topic log.TopicID // as recorded when the first point was decided
}

// Report is what a worker reports about one source.
type Report struct {
	Generation crdt.GenerationID
	Source     crdt.Source
	Offset     int64     // after the last record that was read here
	Read       int64     // how far the log was read, transaction markers included
	LogEnd     int64     // -1 while unknown
	Idle       bool      // silent for idle_after, as its log confirms
	Waits      string    // why it is not idle
	Reads      bool      // the log fits and is being read
	Stopped    string    // why the source can't be worked: its log does not fit the point
	Cause      log.Cause // of Stopped
	Answered   int64     // the offset that its function has reached within a long poll
	Fails      bool      // Waits is an error
	Unanswered bool      // it waits for its function
	Suspect    *int64    // the offset of a record that is proved to end the processor; nil for none
	// Halt is the record at which the source waits for an operator; nil for none.
	Halt *outcome.Halt
	// Omitted has the latest record of the source's input with each outcome that leaves it out, if that record is of this source.
	Omitted    []Omission
	FieldStats FieldStats
}

// Config describes a worker. Zero fields get the defaults that their comments name.
type Config struct {
	// Deployment is the name by which jobs and pipes recognize the duplicates of rows that every region writes. Default: they recognize none.
	Deployment string

	Region  RegionConfig
	Cluster log.Cluster // the region's own; the caller closes it
	// Copies returns the copy of another region's log. Default: no copies, so that only this region's sources can be worked.
	Copies func(crdt.RegionID) log.Readable
	// Partitions returns how many partitions an origin's topics have at this moment, in its log or in the copy. Default: they never grow.
	Partitions func(ctx context.Context, origin crdt.RegionID, topics []string) (map[string]int32, error)
	// ForgoesPartitions reports whether a generation's records must be taken although nobody may register an origin's new partitions.
	// It is needed with Partitions.
	ForgoesPartitions func(crdt.GenerationID, crdt.RegionID) bool
	// Resident reports whether a topic must stay in the region. Default: none must.
	Resident func(topic string) bool
	Shards   int
	Group    string // consumer group for committing the lag, before "-JOB" and Assigned.Suffix; "" commits none

	Memory        int64         // bytes of batches and of Advances in progress, over all jobs (default 256 MiB)
	FlushInterval time.Duration // how long records gather, at least, for those who watch or follow them (default 40 ms)
	EmptyInterval time.Duration // how often a shard hears of progress that touched none of its keys (default 1 s)
	ParkAfter     time.Duration // how long reading waits, at least, for a shard that takes no writes before it leaves the shard behind (default 2 s)
	// Tasks is how many tasks divide the sources of each job. Default: one, and up to one for each core while a job needs them.
	Tasks int
	// RecheckEvery is how often logs that did not fit are checked again (default 30 s).
	RecheckEvery time.Duration

	// Buffers, if set, is charged for what Memory does not bound: the calls of functions, and what pipes and side outputs are writing.
	Buffers budget.Memory

	// Pacer is the node's. Default: one of the worker's own.
	Pacer *beat.Pacer
	// Followed reports whether somebody follows all shards of all jobs without a Demand. Default: always.
	Followed func() bool
	// Replicated says that the deployment has other regions.
	Replicated bool
	// RoundTrip returns that to the farthest of those, as far as it is known. It may be nil.
	RoundTrip func() time.Duration

	// Functions calls the user functions that jobs name. Without it sources with a function wait.
	Functions processor.Functions
	// Catalogs are the schema registries. Without that of its origin, a source waits at the first record that names a schema.
	Catalogs processor.Catalogs

	Meter   *meter.Meter // nil: no time is measured
	Tracer  Tracer       // nil: no record is traced
	Logger  hclog.Logger
	Metrics *Metrics // nil: counted, but not exported

	// The machine's, unless a test sets them.
	cores         int
	processorTime func() time.Duration
}

// RegionConfig says which region the worker works for.
type RegionConfig struct {
	ID   crdt.RegionID
	Link Region
}

// permit returns why the region's log must not be read for a job, whatever the coordinator assigns.
func (c Config) permit(j *plan.Plan) error { return j.CheckResidency(c.Region.ID, c.Resident) }

func (c Config) withDefaults() Config {
	if c.Memory <= 0 {
		c.Memory = 256 << 20
	}
	for _, d := range []struct {
		field    *time.Duration
		fallback time.Duration
	}{{&c.FlushInterval, 40 * time.Millisecond}, {&c.EmptyInterval, time.Second}, {&c.ParkAfter, 2 * time.Second},
		{&c.RecheckEvery, 30 * time.Second}} {
		if *d.field <= 0 {
			*d.field = d.fallback
		}
	}
	if c.cores == 0 {
		c.cores, c.processorTime = runtime.GOMAXPROCS(0), cputime.Used
	}
	if c.Pacer == nil {
		c.Pacer = beat.NewPacer(c.cores)
	}
	if c.Followed == nil {
		c.Followed = func() bool { return true }
	}
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger())
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// work identifies one feeder's work.
type work struct {
	generation crdt.GenerationID
	origin     crdt.RegionID
}

// Worker works what the coordinator assigns. New returns it stopped; Run runs it once.
type Worker struct {
	config      Config
	region      Region
	logger      hclog.Logger
	metrics     *Metrics
	sideWriters *sideWriters
	usage

	rule struct {
		sync.Mutex
		flush.Rule
	}

	mu struct {
		sync.Mutex
		feeders map[work]*feeder
		tasks   map[*task]bool               // main tasks that take demands
		names   map[crdt.GenerationID]string // see Assigned.Name
	}
}

// New returns a worker that is not running.
func New(config Config) (*Worker, error) {
	c := config.withDefaults()
	if c.Region.Link == nil || c.Cluster == nil || c.Shards <= 0 {
		return nil, errors.New("internal error: a worker needs a region, a log cluster and a positive number of shards")
	}
	w := &Worker{config: c, region: c.Region.Link, logger: c.Logger.Named("worker"), metrics: c.Metrics}
	w.sideWriters = newSideWriters(w)
	w.mu.feeders, w.mu.tasks = make(map[work]*feeder), make(map[*task]bool)
	w.rule.Rule = flush.Rule{Interval: c.FlushInterval, EmptyInterval: c.EmptyInterval, Pacer: c.Pacer}
	return w, nil
}

// log returns the log to read a region's sources from.
func (w *Worker) log(region crdt.RegionID) log.Readable {
	if region == w.config.Region.ID {
		return w.config.Cluster
	}
	return w.config.Copies(region)
}

// Memory returns the bound on the bytes of batches and of Advances in progress.
func (w *Worker) Memory() int64 { return w.config.Memory }

// Used returns how many of the bytes that Memory bounds are in use.
func (w *Worker) Used() int64 { return w.used.Load() }

// Run works until ctx ends, and returns when all its goroutines have ended.
func (w *Worker) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var all sync.WaitGroup
	defer w.sideWriters.close()
	defer all.Wait()
	defer stop()
	err := w.region.Session(ctx, w.report, func(as []Assigned) { w.take(ctx, &all, as) })
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// take starts and stops feeders until they match the assignment.
func (w *Worker) take(ctx context.Context, all *sync.WaitGroup, as []Assigned) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wanted := make(map[work]bool, len(as))
	w.mu.names = make(map[crdt.GenerationID]string, len(as))
	for _, a := range as {
		key := work{a.Generation, a.Origin}
		wanted[key], w.mu.names[a.Generation] = true, a.Name
		if a.Origin != w.config.Region.ID && w.config.Copies == nil {
			continue
		}
		f := w.mu.feeders[key]
		if f != nil && f.assign(a) {
			continue
		}
		j, err := a.load()
		if err != nil {
			w.logger.Error("the assigned job cannot be read", "generation", fmt.Sprintf("%x", a.Generation), "error", err)
			continue
		}
		if f != nil { // the file is another one with the same meaning, or the cutover has moved
			f.stop()
		}
		f = newFeeder(w, j, a)
		w.mu.feeders[key] = f
		all.Go(func() { f.run(ctx) })
	}
	for g, f := range w.mu.feeders {
		if !wanted[g] {
			f.stop()
			delete(w.mu.feeders, g)
		}
	}
}

func (w *Worker) report() []Report {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []Report
	for _, f := range w.mu.feeders {
		out = f.report(out)
	}
	return out
}
