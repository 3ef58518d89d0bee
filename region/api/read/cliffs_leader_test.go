package read_test

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/flow/feeding"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// leader is the only shard of a region, with one job and its worker, feeders, sinks and watch. It runs in virtual time. In place of Raft, the
// test applies one proposal at a time while all goroutines are blocked, so the scheduler does not decide what a batch contains.
type leader struct {
	*shard.Machine
	t      *testing.T
	store  *keyspace.Store
	id     crdt.GenerationID
	job    *plan.Plan
	worker *batcher.Batcher
	events int
	offset int64
	rows   atomic.Int64 // that sinks and the watch have got

	proposed chan struct{}
	mu       sync.Mutex
	pending  []proposal
	observer func(shard.Change)
}

type proposal struct {
	command []byte
	result  chan shard.Result
}

// newLeader starts a job.
func newLeader(t *testing.T, j *plan.Plan) *leader { return newLeaderWith(t, j, true) }

func newLeaderWith(t *testing.T, j *plan.Plan, changeCaches bool) *leader {
	l := &leader{t: t, id: catalog.GenerationOf(1, 1), job: j, proposed: make(chan struct{}, 1), observer: func(shard.Change) {}}
	l.open(changeCaches)
	l.addJob()
	l.start(feeding.New(feeding.Config{Replica: l, Shards: ownShard{l}}).Run)
	l.start(func(ctx context.Context) {
		emission.New(emission.Config{Replica: l, Sinks: &sink{rows: &l.rows}}).Run(ctx, nil)
	})
	return l
}

func (l *leader) open(changeCaches bool) {
	fatal := func(err error) { l.t.Errorf("fatal: %v", err) }
	ample := limit.New("memory", "bytes", 1<<30, time.Second)
	forLogs := ample
	if !changeCaches {
		forLogs = limit.New("memory", "bytes", 1, time.Second)
	}
	var err error
	l.store, err = keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), MaxAge: 24 * time.Hour, Fatal: fatal})
	l.must(err)
	l.Machine, err = shard.Open(shard.Options{Store: l.store, Fatal: fatal, Observe: l.notify, Memory: ample, TotalsMemory: ample,
		SinkMemory: forLogs, Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1, Owner: true, Rounds: !changeCaches}})
	l.must(err)
	l.t.Cleanup(func() { l.must(l.Close()) })
}

func (l *leader) addJob() {
	l.worker = batcher.New(l.job, l.id, "a", 1)
	var sources []crdt.SourcePoint
	for input := range l.job.Sources() {
		s := l.source(input)
		sources = append(sources, crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 0)})
		_, err := l.worker.Add(s, decode.Layout{}, []crdt.Point{crdt.FirstPoint(s, 0)})
		l.must(err)
	}
	slices.SortFunc(sources, func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) })
	l.apply(&shard.AddGeneration{ID: l.id, Name: l.job.Name, File: l.job.File, Meaning: l.job.Meaning(), Pinned: job.PinsOf(l.job)})
	l.apply(&shard.AddSources{Generation: l.id, Origin: "a", Sources: sources})
}

func (l *leader) start(task func(context.Context)) {
	l.t.Cleanup(clock.Beside(l.t.Context(), task))
	l.pass(time.Second)
}

func (l *leader) watch(ctx context.Context) { l.watchStage(ctx, "") }

func (l *leader) watchStage(ctx context.Context, stage string) {
	err := read.WatchAll(ctx, l, l.id, stage, &l.rows)
	if ctx.Err() == nil {
		l.t.Errorf("the watch has ended: %v", err)
	}
}

func (l *leader) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *leader) source(input int) crdt.Source {
	return crdt.Source{Input: uint16(input), Region: "a", Topic: l.job.Sources()[input].Topic}
}

func (l *leader) apply(c shard.Command) {
	l.t.Helper()
	if res := l.Apply(l.AppliedIndex()+1, shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
		l.t.Fatalf("%T: %+v", c, res)
	}
}

// write has the worker read an event's records from each of the job's topics. Each takes weight offsets.
func (l *leader) write(e event, weight int64) {
	l.events++
	for input, in := range l.job.Sources() {
		reader, err := l.worker.Reader(l.source(input))
		l.must(err)
		for _, r := range e.recordsOf(in.Topic) {
			l.offset += weight
			d, err := reader.Read(&log.Record{Offset: l.offset, Timestamp: e.time, Key: r.key, Value: r.value})
			if l.must(err); d.Outcome == crdt.Invalid {
				l.t.Fatalf("%s is invalid: %s", r.value, d.Reason)
			}
		}
	}
}

// flush applies what the worker has read. The offsets that were skipped count as records of other shards.
func (l *leader) flush() {
	a := l.worker.Flush(0)
	for i := range a.Ranges {
		to := &a.Ranges[i].To
		skipped := uint64(to.Offset)
		for _, n := range to.Counts {
			skipped -= n
		}
		to.Counts[crdt.Counted] += skipped
	}
	l.apply(&shard.Advance{Advance: *a})
}

// pass applies proposals for some virtual time.
func (l *leader) pass(d time.Duration) {
	for end := time.Now().Add(d); ; {
		synctest.Wait()
		if p, ok := l.nextProposal(); ok {
			p.result <- l.Apply(l.AppliedIndex()+1, p.command).(shard.Result)
			continue
		}
		if !time.Now().Before(end) {
			return
		}
		select {
		case <-l.proposed:
		case <-time.After(time.Until(end)):
		}
	}
}

func (l *leader) nextProposal() (p proposal, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) == 0 {
		return p, false
	}
	slices.SortFunc(l.pending, func(a, b proposal) int { return bytes.Compare(a.command, b.command) })
	p, l.pending = l.pending[0], l.pending[1:]
	return p, true
}

func (l *leader) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	p := proposal{shard.Encode(c), make(chan shard.Result, 1)}
	l.mu.Lock()
	l.pending = append(l.pending, p)
	l.mu.Unlock()
	clock.Wake(l.proposed)
	select {
	case res := <-p.result:
		return res, nil
	case <-ctx.Done():
		return shard.Result{}, ctx.Err()
	}
}

func (l *leader) ProposeDeferred(ctx context.Context, c shard.Command, _ *shard.OutletView, _ time.Duration) (shard.Result, error) {
	return l.Propose(ctx, c)
}

func (l *leader) Linearizable(context.Context) error { return nil }

func (l *leader) Observe(call func(shard.Change)) (stop func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observer = call
	return func() {}
}

func (l *leader) notify(c shard.Change) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observer(c)
}

// ownShard is the feeding.Shards of a leader.
type ownShard struct{ l *leader }

func (s ownShard) Propose(ctx context.Context, _ keyspace.ShardID, c shard.Command) (shard.Result, error) {
	return s.l.Propose(ctx, c)
}

// sink counts rows. It is its own outlet.
type sink struct {
	rows    *atomic.Int64
	cursors []string
}

func (s *sink) Open(context.Context, emit.Spec) (emit.Outlet, error) { return s, nil }
func (s *sink) Cursors(context.Context) ([]string, error)            { return s.cursors, nil }
func (s *sink) Close()                                               {}

func (s *sink) Write(_ context.Context, rows []rows.Row) error {
	s.rows.Add(int64(len(rows)))
	return nil
}

func (s *sink) Commit(_ context.Context, cursor string) error {
	s.cursors = []string{cursor}
	return nil
}
