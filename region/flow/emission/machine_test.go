package emission

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/poll"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const file = `
name: counts
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    key: [k]
    aggregates: {n: count()}
window: {tumbling: 10ms}
having: "n != 3"
emit: {from: owner, sinks: [{kafka: {topic: out}}], unreachable: {partial: 1ms}}
`

// machine is a shard without Raft: what is proposed is applied.
type machine struct {
	copies int // of its store
	t      *testing.T
	*shard.Machine
	mu sync.Mutex
	id crdt.GenerationID
	j  *plan.Plan

	outlet  string // that generation returns; "" for Kafka
	store   *keyspace.Store
	buffers budgettest.Memory
	told    [8][2]int64 // by edge: the watermarks that feed has last given to a union
}

func (m *machine) Propose(_ context.Context, c shard.Command) (shard.Result, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r, ok := m.Apply(m.AppliedIndex()+1, shard.Encode(c)).(shard.Result)
	if !ok {
		return r, errors.New("not applied")
	}
	return r, nil
}

func (m *machine) ProposeDeferred(ctx context.Context, c shard.Command, _ *shard.OutletView, _ time.Duration) (shard.Result, error) {
	return m.Propose(ctx, c)
}

func (m *machine) Linearizable(context.Context) error { return nil }

func (m *machine) must(c shard.Command) {
	m.t.Helper()
	if r, err := m.Propose(context.Background(), c); err != nil || r.Code != shard.Applied {
		m.t.Fatalf("%T: %v %+v", c, err, r)
	}
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	return newMachineOf(t, file)
}

// pinsWithout returns the pins of a new job, without some.
func pinsWithout(t *testing.T, file string, names ...string) []job.Pinned {
	t.Helper()
	p, err := job.LoadJob("job", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(job.PinsOf(p), func(p job.Pinned) bool { return slices.Contains(names, p.Name) })
}

// newMachineOf returns a machine in the oldest format that runs a job.
func newMachineOf(t *testing.T, file string) *machine {
	t.Helper()
	return newMachinePinned(t, file, pinsWithout(t, file))
}

func newMachinePinned(t *testing.T, file string, pins []job.Pinned) *machine {
	t.Helper()
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), MaxAge: time.Hour, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t, id: catalog.GenerationOf(1, 1), store: store, buffers: budgettest.Memory{Limit: 1 << 40}}
	m.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal, SinkMemory: &m.buffers, Config: shard.Config{Self: "a",
		Regions: []crdt.RegionID{"a", "b"}, Shards: 1, Owner: true}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	m.j, err = job.Load("job", []byte(file), pins)
	if err != nil {
		t.Fatal(err)
	}
	m.must(&shard.AddGeneration{ID: m.id, Name: "counts", File: []byte(file), Meaning: m.j.Meaning(), Pinned: job.PinsOf(m.j)})
	for _, r := range []crdt.RegionID{"a", "b"} {
		m.must(&shard.AddSources{Generation: m.id, Origin: r, Sources: sourcesOf(m.j, r)})
	}
	return m
}

func source(r crdt.RegionID) crdt.Source { return crdt.Source{Region: r, Topic: "events"} }

// advance adds a record with event time t and key k to a region's source, whose watermark then is w.
func (m *machine) advance(r crdt.RegionID, k string, t, w int64) {
	m.t.Helper()
	m.take(crdt.Advance{Generation: m.id, Origin: r, Deltas: []crdt.Delta{m.delta(r, k, t)}}, w)
}

// take has a region's source bring what an Advance adds, as one record.
func (m *machine) take(a crdt.Advance, w int64) {
	m.t.Helper()
	s := source(a.Origin)
	at, _ := m.State().Generation(m.id).SourceState(s)
	a.Ranges = []crdt.Range{{Source: s, From: at.Point.Mark(),
		To: at.Point.After(at.Point.Offset, crdt.Hash{byte(at.Point.Offset)}, w, crdt.Counted)}}
	m.must(&shard.Advance{Advance: a})
}

func (m *machine) delta(r crdt.RegionID, k string, t int64) crdt.Delta {
	s, c := source(r), crdt.NewCell(m.j.First().Schema())
	c.Touch(t)
	c.Add(0, crdt.Null(), crdt.Order{Time: t, Source: &s})
	time, class, _ := m.j.First().Window.Place(t, crdt.MinTime, 0)
	return crdt.Delta{Slot: crdt.Slot{Time: time, Class: class, Key: crdt.Text(k).AppendKey(nil)}, Cell: c.AppendTo(nil)}
}

// sink is a log that is written in transactions by one outlet at a time, and fails as it is told.
type sink struct {
	mu      sync.Mutex
	values  []string // committed
	epochs  []uint64 // of each
	rows    []told
	cursors []string // the last one, if any
	owner   *outlet
	fail    error
	hold    chan struct{} // if set, Write waits for it
	wrote   chan struct{} // told of each Write before it holds
	// die, if set, is asked before and after each commit whether the writer dies there.
	die   func(before bool) bool
	tells bool // whether another outlet was opened
	// surprises counts the commits of rows whose cursor was not expected.
	surprises int
}

type outlet struct {
	s       *sink
	spec    emit.Spec
	values  []string
	epochs  []uint64
	rows    []told
	expects string
}

var errGone = errors.New("another outlet was opened, or this one has died")

func (s *sink) gone() error {
	if s.tells {
		return emit.ErrFenced
	}
	return errGone
}

func (s *sink) Open(_ context.Context, spec emit.Spec) (emit.Outlet, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owner = &outlet{s: s, spec: spec}
	return s.owner, nil
}

func (o *outlet) Cursors(context.Context) ([]string, error) {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	return slices.Clone(o.s.cursors), nil
}

func (o *outlet) Close() {}

func (o *outlet) PrefetchCursor(_ context.Context, cursor string) { o.expects = cursor }

func (o *outlet) Commit(_ context.Context, cursor string) error {
	o.s.mu.Lock()
	defer o.s.mu.Unlock()
	if o.s.owner != o || o.s.die != nil && o.s.die(true) {
		return o.s.gone()
	}
	if len(o.values) > 0 && cursor != o.expects {
		o.s.surprises++
	}
	o.s.values, o.s.cursors, o.values = append(o.s.values, o.values...), []string{cursor}, nil
	o.s.epochs, o.epochs = append(o.s.epochs, o.epochs...), nil
	o.s.rows, o.rows = append(o.s.rows, o.rows...), nil
	if o.s.die != nil && o.s.die(false) {
		return o.s.gone()
	}
	return nil
}

func (o *outlet) Write(ctx context.Context, rows []rows.Row) error {
	s := o.s
	if s.wrote != nil {
		s.wrote <- struct{}{}
	}
	if s.hold != nil {
		select {
		case <-s.hold:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fail != nil {
		return s.fail
	}
	for _, r := range rows {
		text := short(asSent(o.spec, &r))
		o.values, o.epochs = append(o.values, text), append(o.epochs, o.spec.Epoch)
		o.rows = append(o.rows, told{string(o.spec.AppendKey(nil, r.KeyValues)), r.Start, r.End, o.spec.Epoch, r.Revision, strings.Contains(text, "retracted"), text})
	}
	return nil
}

// short leaves of a row what tells it apart.
func short(row []byte) string {
	return strings.NewReplacer(`"window_start":"1970-01-01T00:00:00`, "", `Z","window_end":"1970-01-01T00:00:00`, "-",
		`Z","key":{"k":"`, " ", `"},`, " ", `{`, "", `}`, "").Replace(string(row))
}

// set has writes fail from now on, or work again with nil.
func (s *sink) set(fail error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fail = fail
}

func (s *sink) taken() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.values)
}

func start(m *machine, s *sink) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		New(Config{Replica: m, Sinks: s}).Run(ctx, nil)
	}()
	return func() { cancel(); <-done }
}

func await(t *testing.T, what string, ok func() bool) {
	t.Helper()
	poll.Until(t, time.Minute, what, ok)
}

// settled says that nothing is left to send up to a window end.
func (m *machine) settled(end int64) bool {
	o := m.generation().Outbox
	return o.Open == nil && o.Pending == 0 && o.Full == end && !o.PassDue()
}

// findUnreadable has the running leader find out that the sink can't be read back. From then on it guesses, and does not compare.
func (m *machine) findUnreadable() {
	m.t.Helper()
	m.askToCompare(m.id)
	await(m.t, "the sink to be unreadable", func() bool { return m.generation().Outbox.Unreadable })
}

// askToCompare requests a repair that writes nothing if the sink can't be read.
func (m *machine) askToCompare(id crdt.GenerationID) {
	m.t.Helper()
	m.must(&outbox.Repair{Generation: id, Epoch: m.State().Epoch(), Step: outbox.RepairAsk, Causes: outbox.Flipped})
}

func check(t *testing.T, s *sink, want ...string) {
	t.Helper()
	if got := s.taken(); !slices.Equal(got, want) {
		t.Errorf("the sink holds\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.surprises > 0 {
		t.Errorf("%d cursors were not sent ahead of their rows", s.surprises)
	}
}

// generation returns the job as its outlet sees it.
func (m *machine) generation() *shard.OutletView {
	return m.State().Generation(m.id).For(cmp.Or(m.outlet, sinks.KafkaKind))
}

func asSent(spec emit.Spec, r *rows.Row) []byte { return rows.NewJSON(spec.Stage).AppendSent(nil, r) }
