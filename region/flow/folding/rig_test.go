package folding

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batch"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/operator"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/foldlog"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

const file = `
name: chains
sources:
  - {topic: events, format: json, time: {field: ts, unit: ms}, key: [k], takes: {pad: int}}
fold: {call: p.chain, version: 1, every: 10ms, gives: {what: text, before: int, drawn: int, pad: text}}
retention: 1s
emit: {sinks: [{kafka: {topic: out}}], unreachable: {partial: 1ms}}
`

// chain is a fold that never answers the same twice: each row has a number that it draws, and the one of the key's row before. So the rows
// in a sink show whether they are of one history. Every second event of a key sets a timer, and its pad is how large its row and state are.
type chain struct {
	events atomic.Int64
	broken atomic.Bool // it has no answer for an event with the pad 1
}

func (c *chain) CallFold(_ context.Context, j *plan.Plan, parts []fold.Part) (replies []fold.Reply, _ error) {
	pad := make([]crdt.Value, 1)
	for _, p := range parts {
		var n, last int64
		_, _ = fmt.Sscan(string(p.State), &n, &last) // both are 0 at first
		r, size := fold.Reply{Timers: p.Timers, Taken: len(p.Events)}, 0
		give := func(what string, at int64) {
			drawn := rand.Int64()
			r.Rows = append(r.Rows, fold.Row{Time: at, Values: crdt.AppendValues(nil, crdt.Text(fmt.Sprint(what, n)), crdt.Int(last), crdt.Int(drawn),
				crdt.Text(strings.Repeat("x", size)))})
			last = drawn
		}
		fire := func(upto int64) {
			if len(r.Timers) > 0 && r.Timers[0].At <= upto {
				give("timer", r.Timers[0].At)
				r.Timers = nil
			}
		}
		for _, e := range p.Events {
			fire(e.Place)
			if err := j.Fold.Values(&e, pad); err != nil {
				return nil, err
			}
			if c.broken.Load() && pad[0].Int() == 1 {
				return nil, fold.ErrNoAnswer
			}
			n, size = n+1, int(pad[0].Int())
			if give("event", e.Place); n%2 == 0 {
				r.Timers = []fold.Timer{{Name: "t", At: e.Place + 300}}
			}
			c.events.Add(1)
		}
		fire(p.End - 1)
		r.State = fmt.Appendf(nil, "%d %d %*s", n, last, size, "")
		replies = append(replies, r)
	}
	return replies, nil
}

// rig is a region's shard without Raft, and its owned log without other regions: the test says what is confirmed, and what fails.
type rig struct {
	t *testing.T
	*shard.Machine
	store     *keyspace.Store
	id        crdt.GenerationID
	job       *plan.Plan
	operators map[crdt.RegionID]*operator.Operator
	all       []crdt.Delta
	function  chain
	asked     atomic.Int64 // for what is confirmed
	alone     atomic.Bool  // no other region confirms
	gone      atomic.Bool  // the job
	why       atomic.Value
	above     atomic.Uint64 // the epoch that it was asked to rise above

	mu      sync.Mutex
	entries [][]byte
	fails   func() bool // asked before and after each entry and each commit
}

func newRig(t *testing.T) *rig {
	t.Helper()
	return newRigOf(t, file)
}

func newRigOf(t *testing.T, file string) *rig {
	t.Helper()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	r := &rig{t: t, id: catalog.GenerationOf(1, 1), operators: map[crdt.RegionID]*operator.Operator{}}
	r.why.Store("")
	cache := keyspace.NewCache(256 << 20) // long keys overflow the default, and each miss is slow under the race detector
	t.Cleanup(cache.Release)
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Cache: cache, MaxAge: time.Hour, Fatal: fatal})
	r.check(err)
	r.store = store
	r.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal, Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a", "b"}, Shards: 1, Owner: true}})
	r.check(err)
	t.Cleanup(func() { r.check(r.Close()) })
	r.job, err = job.LoadJob("job", []byte(file))
	r.check(err)
	r.must(&shard.AddGeneration{ID: r.id, Name: r.job.Name, File: r.job.File, Meaning: r.job.Meaning(), Pinned: job.PinsOf(r.job)})
	for _, region := range []crdt.RegionID{"a", "b"} {
		s := crdt.Source{Region: region, Topic: "events"}
		r.must(&shard.AddSources{Generation: r.id, Origin: region, Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
		r.operators[region], err = operator.New(r.job.First(), s, decode.Layout{}, crdt.FirstPoint(s, 0))
		r.check(err)
	}
	return r
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) applyLocked(c shard.Command) shard.Result {
	res, _ := r.Apply(r.AppliedIndex()+1, shard.Encode(c)).(shard.Result)
	if res.Code != shard.Applied {
		r.t.Errorf("%T: %+v", c, res)
	}
	return res
}

func (r *rig) must(c shard.Command) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.applyLocked(c)
}

type event struct {
	key       string
	time, pad int
}

// bring has a region's source bring events. Its watermark is the latest of their times.
func (r *rig) bring(region crdt.RegionID, events ...event) {
	o, b := r.operators[region], batch.New(r.job.First().Schema())
	from := o.Point().Mark()
	for _, e := range events {
		_, err := o.Judge(&log.Record{Offset: o.Point().Offset, Timestamp: log.NoTimestamp, Value: fmt.Appendf(nil, `{"ts":%d,"k":%q,"pad":%d}`, e.time, e.key, e.pad)})
		r.check(err)
		o.AddTo(b)
	}
	a := crdt.Advance{Generation: r.id, Origin: region, Ranges: []crdt.Range{{Source: o.Source(), From: from, To: o.Point()}}, Deltas: b.Drain()}
	r.all = append(r.all, a.Deltas...)
	r.must(&shard.Advance{Advance: a})
}

// pass moves time on in both regions, by events that are folded only when it moves further.
func (r *rig) pass(time int) {
	r.bring("a", event{"tick", time, 0})
	r.bring("b", event{"tick", time, 0})
}

func (r *rig) Linearizable(context.Context) error { return nil }

func (r *rig) Raise(_ context.Context, above election.Epoch) error {
	r.above.Store(uint64(above))
	return election.ErrChecking
}

func (r *rig) Confirmed() (election.Position, error) {
	r.asked.Add(1)
	return r.State().Ownership().Record.Confirmed, nil
}

var errFault = errors.New("a fault")

func (r *rig) failsLocked() bool { return r.fails != nil && r.fails() }

func (r *rig) Write(ctx context.Context, entry []byte, quorum bool) ([]byte, error) {
	r.mu.Lock()
	if r.failsLocked() {
		r.mu.Unlock()
		return nil, errFault
	}
	own, alone := r.State().Ownership(), r.alone.Load()
	w := election.Write{Epoch: own.Record.Promised, Prev: own.Record.LastID(), Last: own.Record.Last + 1}
	if !alone {
		w.Confirmed, w.Floor = w.Last, w.Last-min(w.Last, 5)
	}
	res := r.applyLocked(&ownedlog.Change{Revision: own.Revision, Command: election.Command{Kind: election.Append, Write: w}, Entries: [][]byte{entry}})
	r.entries = append(r.entries, entry)
	failed := r.failsLocked()
	r.mu.Unlock()
	if quorum && alone {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if failed || len(res.Entries) != 1 {
		return nil, errFault
	}
	return res.Entries[0], nil
}

// takeOver begins a new epoch whose owner has nothing of what was not confirmed.
func (r *rig) takeOver() {
	own := r.State().Ownership()
	rec, _ := own.Record.Yield()
	first := election.EntryID{Epoch: election.EpochOf(rec.Promised.Counter()+1, rec.Self), Position: rec.Last + 1}
	r.must(&ownedlog.Change{Revision: own.Revision, Command: election.Command{Kind: election.Append, Write: election.Write{Epoch: first.Epoch,
		Prev: rec.LastID(), Control: []election.Control{{EntryID: first, Config: rec.Config()}}, Last: first.Position, Confirmed: first.Position}}})
}

// lead runs a leader's tasks until stop is called.
func (r *rig) lead(s *sink, changes ...func(*Folding)) (f *Folding, stop func()) {
	s.rig = r
	f = New(Config{Replica: r, Functions: &r.function, Sinks: s, Metrics: NewMetrics(nil), Logger: hclog.NewNullLogger(),
		Told: func(crdt.GenerationID) map[crdt.RegionID]crdt.Frontier { return nil },
		Gone: func(crdt.GenerationID, string) bool { return r.gone.Load() },
		Warn: func(crdt.GenerationID, string) {},
		Tell: func(_ crdt.GenerationID, why string) { r.why.Store(why) }})
	for _, change := range changes {
		change(f)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { f.Run(ctx, r) })
	stop = func() { cancel(); running.Wait() }
	r.t.Cleanup(stop)
	return f, stop
}

// head returns the fold's head as the region holds it, and how many of its rows the log does not know to be sent.
func (r *rig) head() (h foldlog.Head, unsent uint64) {
	snap, err := r.Snapshot()
	r.check(err)
	defer snap.Close()
	v, err := snap.Fold(r.id, logEnd)
	r.check(err)
	sent, err := v.Sent()
	r.check(err)
	return v.Head, v.Written.Rows - sent.Removed.Rows
}

func (r *rig) await(what string, so func() bool) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for !so() {
		if !clock.Sleep(ctx, 2*time.Millisecond) {
			r.t.Fatalf("waited for %s; the fold says %q", what, r.why.Load())
		}
	}
}

// folded waits until the events before a time are folded.
func (r *rig) folded(end int) foldlog.Head {
	r.t.Helper()
	var h foldlog.Head
	r.await(fmt.Sprint("the fold to reach ", end), func() bool {
		h, _ = r.head()
		return h.Done.End >= int64(end)
	})
	return h
}

// expect waits until all that lies before end is folded and sent. The sinks together must have the rows of folding it in one step, each once,
// and of one history.
func (r *rig) expect(end int, sinks ...*sink) {
	r.t.Helper()
	r.folded(end)
	r.await("all rows to be sent", func() bool { _, unsent := r.head(); return unsent == 0 })
	step := &fold.Step{From: fold.Start(), To: fold.Start().To(r.State().Generation(r.id).Points(), int64(end))}
	for _, d := range r.all {
		r.check(step.Add(d.Slot.Key, d.Cell))
	}
	work := step.Work()
	r.check((&fold.Folder{Job: r.job, Functions: &chain{}}).Fold(context.Background(), work, int64(end)))
	var got, want []string
	name := func(row rows.Row) string {
		return fmt.Sprint(row.KeyValues[0].Text(), " ", row.End, row.Values[0].Int(), " ", row.Values[1].Text())
	}
	for _, w := range work {
		for _, row := range w.Rows {
			open, err := row.Decode(r.job)
			r.check(err)
			want = append(want, name(open))
		}
	}
	last := map[string]int64{}
	for _, s := range sinks {
		for _, row := range s.taken() {
			if key := row.KeyValues[0].Text(); row.Values[2].Int() != last[key] {
				r.t.Fatalf("the row %s does not follow the one that the sink has before it", name(row))
			}
			got, last[row.KeyValues[0].Text()] = append(got, name(row)), row.Values[3].Int()
		}
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) || len(want) == 0 {
		r.t.Fatalf("%d rows, want %d:\n%.2000s\n%.2000s", len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}

// sink is written in transactions by one outlet at a time. The rig's lock guards it.
type sink struct {
	rig     *rig
	rows    []rows.Row
	cursors []string
	writer  *outlet
}

type outlet struct {
	*sink
	open []rows.Row
}

func (s *sink) taken() []rows.Row {
	s.rig.mu.Lock()
	defer s.rig.mu.Unlock()
	return slices.Clone(s.rows)
}

func (s *sink) Open(context.Context, emit.Spec) (emit.Outlet, error) {
	s.rig.mu.Lock()
	defer s.rig.mu.Unlock()
	s.writer = &outlet{sink: s}
	return s.writer, nil
}

func (o *outlet) Cursors(context.Context) ([]string, error) {
	o.rig.mu.Lock()
	defer o.rig.mu.Unlock()
	return o.cursors, nil
}

func (o *outlet) Write(_ context.Context, rows []rows.Row) error {
	o.open = append(o.open, rows...)
	return nil
}

func (o *outlet) Commit(_ context.Context, cursor string) error {
	o.rig.mu.Lock()
	defer o.rig.mu.Unlock()
	if o.writer != o || o.rig.failsLocked() {
		return errFault
	}
	o.rows, o.cursors, o.open = append(o.rows, o.open...), []string{cursor}, nil
	if o.rig.failsLocked() {
		return errFault
	}
	return nil
}

func (o *outlet) Close() {}
