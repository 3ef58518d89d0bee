package folding

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/foldlog"
)

const (
	// logEnd is the position that stands for the end of the region's copy of the owned log.
	logEnd = election.Position(math.MaxInt64)
	// recordEvery is how often the outlets' progress is recorded in the owned log. After a takeover the rest is sent again.
	recordEvery = 500 * time.Millisecond
	// warnEvery bounds how often one task logs its failures.
	warnEvery = time.Minute
)

// runner holds the tasks of one generation under one epoch. The epoch is 0 in a region that does not own the shard.
type runner struct {
	*Folding
	id     crdt.GenerationID
	job    *plan.Plan
	epoch  election.Epoch
	logger hclog.Logger

	cancel       context.CancelFunc // ends all tasks
	stopStepping context.CancelFunc // ends all but the senders
	tasks        sync.WaitGroup
	senders      []*sender
	logLimit     clock.LogLimiter
	finishing    chan struct{}           // closed when senders must stop as soon as they know what their sinks have
	steps        map[string]*stall.Steps // by task; only start changes the map

	mu struct {
		sync.Mutex
		sent  map[string]foldlog.Position // by outlet, of those that were asked
		waits map[string]string           // by task
	}
}

func (f *Folding) start(ctx context.Context, g *shard.Generation, epoch election.Epoch) *runner {
	r := &runner{Folding: f, id: g.ID, job: g.Plan, epoch: epoch, logger: f.c.Logger.With("job", g.Name), finishing: make(chan struct{})}
	r.mu.sent, r.mu.waits, r.logLimit.Every = map[string]foldlog.Position{}, map[string]string{}, warnEvery
	r.steps = map[string]*stall.Steps{stepping: {}}
	for _, name := range g.Plan.FoldOutlets() {
		r.steps[name] = new(stall.Steps)
	}
	f.c.Metrics.begin(g.Plan.Name)
	ctx, r.cancel = context.WithCancel(ctx)
	working, stopStepping := context.WithCancel(ctx)
	r.stopStepping = stopStepping
	if epoch == 0 {
		r.tasks.Go(func() { r.abort(working) })
		return r
	}
	for _, name := range g.Plan.FoldOutlets() {
		s := r.sender(name)
		r.senders = append(r.senders, s)
		r.tasks.Go(func() { s.run(ctx) })
	}
	r.tasks.Go(func() { (&stepper{runner: r}).run(working) })
	r.tasks.Go(func() { r.records(working) })
	return r
}

// abort ends the transactions that a leader may have left open when the region lost the shard. Consumers would wait until they time out.
func (r *runner) abort(ctx context.Context) {
	for _, name := range r.job.FoldOutlets() {
		spec := r.sender(name).spec
		backoff := clock.Backoff{First: firstPause, Last: maxPause}
		for sinks.Named(spec.Sinks[0].Kind()).BlocksReaders {
			outlet, err := r.c.Sinks.Open(ctx, spec)
			if err == nil {
				outlet.Close()
				break
			}
			if !backoff.Sleep(ctx) {
				return
			}
		}
	}
}

// stop ends the tasks at once.
func (r *runner) stop() {
	r.cancel()
	r.tasks.Wait()
	for task := range r.mu.waits {
		r.setWaitReason(task, nil)
	}
	r.c.Warn(r.id, "")
	r.c.Metrics.end(r.job.Name, r.c.Replica.State().Generation(r.id) == nil)
}

// finish lets the senders end, and records their progress. The caller stops the runner afterwards.
func (r *runner) finish(ctx context.Context) error {
	r.stopStepping()
	close(r.finishing)
	var failed error
	for _, s := range r.senders {
		if err := clock.Await(ctx, s.ended); err != nil {
			return fmt.Errorf("job %s: %s: %w", r.job.Name, s.name, err)
		}
		failed = errors.Join(failed, s.uncertain)
	}
	_, err := r.record(ctx)
	if errors.Is(err, errStale) { // by the entry that records was waiting for
		_, err = r.record(ctx)
	}
	return errors.Join(failed, err)
}

// setWaitReason records why a task waits, for `job show` and the metric; nil means it does not.
func (r *runner) setWaitReason(task string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := len(r.mu.waits)
	if err == nil {
		delete(r.mu.waits, task)
	} else {
		r.mu.waits[task] = task + ": " + err.Error()
	}
	if before > 0 || err != nil {
		r.c.Tell(r.id, strings.Join(slices.Sorted(maps.Values(r.mu.waits)), "; "))
		r.c.Metrics.waiting.WithLabelValues(r.job.Name).Add(float64(min(len(r.mu.waits), 1) - min(before, 1)))
	}
}

// warn reports what the fold does that is likely to be a mistake.
func (r *runner) warn(what string) {
	r.c.Warn(r.id, what)
	r.c.Metrics.warnings.WithLabelValues(r.job.Name).Inc()
	if r.logLimit.Due("warnings") {
		r.logger.Warn("the fold may lose data; at most one warning is logged each minute", "what", phrases.ForLog(r.logger, what))
	}
}

// failed records why a task waits, and returns its next pause. It logs only failures that persist, since many are
// transient.
func (r *runner) failed(task string, err error, pause time.Duration) time.Duration {
	r.setWaitReason(task, err)
	if pause == maxPause && r.logLimit.Due(task) {
		r.logger.Warn("a fold waits, and tries again", "for", task, "error", phrases.ForLog(r.logger, err))
	}
	if errors.Is(err, errTransient) {
		return min(max(2*pause, firstPause), transientPause)
	}
	return min(max(2*pause, firstPause), maxPause)
}

// errTransient marks errors that are cheap to retry, for which transientPause is the longest pause.
var errTransient = errors.New("temporary, and retried")

const transientPause = 250 * time.Millisecond

// confirmed returns the position up to which the owned log is confirmed, if this region may act as the owner.
func (r *runner) confirmed() (election.Position, error) {
	at, err := r.owner.Confirmed()
	if err != nil {
		return 0, fmt.Errorf("%w: %w", errTransient, err)
	}
	return at, nil
}

// withView calls do with the fold as of a position of the owned log.
func (r *runner) withView(at election.Position, do func(*foldlog.View) error) error {
	return r.withSnapshot(func(snap *shard.Snapshot) error {
		v, err := snap.Fold(r.id, at)
		if err != nil {
			return err
		}
		return do(v)
	})
}

func (r *runner) sent() map[string]foldlog.Position {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.mu.sent)
}

// records writes the outlets' progress to the owned log whenever it changes.
func (r *runner) records(ctx context.Context) {
	var recorded map[string]foldlog.Position
	for clock.Sleep(ctx, clock.Next(recordEvery)) {
		now := r.sent()
		for more := !maps.Equal(now, recorded); more; {
			var err error
			if more, err = r.record(ctx); err == nil && !more {
				recorded = now
			} else if err != nil && ctx.Err() == nil {
				r.logger.Debug("the progress of sending rows can't be recorded", "error", err)
			}
		}
	}
}

// record writes one such entry, and reports whether more chunks are to be removed.
func (r *runner) record(ctx context.Context) (more bool, err error) {
	var op *ownedtable.Op
	sent := r.sent()
	err = r.withView(logEnd, func(v *foldlog.View) (err error) {
		op, more, err = v.Record(r.job.FoldOutlets(), sent)
		return err
	})
	if err == nil && op != nil {
		_, err = r.write(ctx, op, false)
	}
	return more && err == nil, err
}
