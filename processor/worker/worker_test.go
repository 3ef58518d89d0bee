package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/poll"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

const jobFile = `
name: counts
sources:
  - topic: events
    format: json
    time: {field: ts, unit: ms}
    max_future: none
    idle_after: 1s
    key: [k]
    aggregates: {n: count()}
window: {tumbling: 1s}
side_outputs: {invalid: {topic: broken}}
`

var generation, rescaled = crdt.GenerationID{15: 1}, crdt.GenerationID{15: 2}

// fakeShard applies Advances by the rules, and fails when a test tells it to.
type fakeShard struct {
	points  crdt.Frontier
	count   map[string]uint64
	idle    map[crdt.Source]crdt.Mark
	horizon int64
	rises   int64    // if not 0, the horizon rises to it when the next Advance arrives
	dropped []string // the keys of slots that came below the horizon
	expired int      // records, as Advances have counted them
}

type fakeRegion struct {
	take chan []Assigned

	mu      sync.Mutex
	shards  []*fakeShard
	down    map[int]bool
	deaf    map[int]bool // shards that answer, and take no Advance
	most    int          // deltas that an Advance may have; 0: any
	invalid bool         // every Advance is
	full    bool         // no shard has room
	refused int          // for lack of it
	lost    int          // Advances to shards that are down
	ahead   []crdt.Source
	early   []crdt.Source // that a shard held for idle while it was told of others
	refuse  float64       // how often an Advance that fits is lost or refused
	random  *rand.Rand
	reports []Report
	told    int // how often it got them
	asked   int // how often for points
}

func (r *fakeRegion) Session(ctx context.Context, report func() []Report, take func([]Assigned)) error {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case a := <-r.take:
			take(a)
		case <-tick.C:
			rs := report()
			r.mu.Lock()
			r.reports, r.told = rs, r.told+1
			r.mu.Unlock()
		}
	}
}

func (r *fakeRegion) Points(_ context.Context, shard int, g crdt.GenerationID) (Progress, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked++
	if r.down[shard] {
		return Progress{}, errors.New("down")
	}
	return Progress{Points: maps.Clone(r.shards[shard].points), Known: g == generation || g == rescaled, Ahead: r.ahead,
		Idle: slices.Collect(maps.Keys(r.shards[shard].idle)), Horizon: r.shards[shard].horizon}, nil
}

func (r *fakeRegion) Horizon(shard int, _ crdt.GenerationID) (int64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.shards[shard].horizon, shard != 0 // of which this node has no copy
}

func (r *fakeRegion) Advance(ctx context.Context, shard int, a *crdt.Advance) (Reply, []crdt.Source, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.down[shard] {
		r.lost++
		return 0, nil, errors.New("down")
	}
	switch {
	case r.full || r.deaf[shard]:
		r.refused++
		return 0, nil, later{}
	case r.invalid:
		return 0, nil, fmt.Errorf("%w: a test", ErrInvalid)
	case r.most > 0 && len(a.Deltas) > r.most:
		return 0, nil, fmt.Errorf("%w: %d deltas", ErrTooLarge, len(a.Deltas))
	}
	s := r.shards[shard]
	if s.rises != 0 {
		s.horizon = s.rises
	}
	lost := r.random.Float64() < r.refuse
	if lost && r.random.IntN(2) == 0 {
		return 0, nil, errors.New("lost on the way")
	}
	duplicate := true
	for _, x := range a.Ranges {
		duplicate = duplicate && x.To.Offset <= s.points[x.Source].Offset
	}
	if duplicate {
		return Accepted, nil, nil
	}
	for _, x := range a.Ranges {
		if s.points[x.Source].Mark() != x.From || s.expiredOnItsWay(a) {
			return Refused, nil, nil
		}
	}
	for i, x := range a.Ranges {
		if a.Expiry != nil && a.Expiry.Records != nil {
			s.expired += int(a.Expiry.Records[i])
		}
		s.points[x.Source] = x.To
		delete(s.idle, x.Source)
	}
	r.early = slices.AppendSeq(r.early, maps.Keys(s.idle))
	for _, d := range a.Deltas {
		c, err := crdt.DecodeCell(d.Cell)
		if err != nil {
			return 0, nil, err
		}
		s.count[string(d.Slot.Key)] += c.Records
		if d.Slot.Time <= s.horizon {
			s.dropped = append(s.dropped, string(d.Slot.Key))
		}
	}
	if lost {
		return 0, nil, errors.New("answer lost")
	}
	return Accepted, nil, nil
}

func (r *fakeRegion) Idle(_ context.Context, shard int, _ crdt.GenerationID, at map[crdt.Source]crdt.Mark, _ int64) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for s, m := range at {
		if r.shards[shard].points[s].Mark() != m {
			return false, nil
		}
	}
	for s, m := range at {
		r.shards[shard].idle[s] = m
	}
	return true, nil
}

func (r *fakeRegion) Awake(_ context.Context, shard int, _ crdt.GenerationID, at map[crdt.Source]crdt.Mark) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.down[shard] {
		return errors.New("down")
	}
	for s, m := range at {
		if r.shards[shard].idle[s] == m {
			delete(r.shards[shard].idle, s)
		}
	}
	return nil
}

type bench struct {
	sides      Sides
	t          testing.TB
	region     *fakeRegion
	broker     *kfake.Cluster
	client     *kafka.Client
	sources    []Source
	partitions int                        // of the topic
	read       map[crdt.Source]EmptyRange // how far others have read their logs
	worker     *Worker
	stop       func()
	copies     log.Readable // of other regions' logs
	fed        *feeder      // see feed
	file       string
	pinned     bool // the job has the pins of a new one
	// Of the worker's configuration.
	catalogs            processor.Catalogs
	flush, empty, again time.Duration
	memory              int64
	functions           processor.Functions
	configure           func(*Config) // nil, or changes the rest
}

const patience = 30 * time.Second

// await waits until a condition holds.
func (b *bench) await(what string, ok func() bool) {
	b.t.Helper()
	poll.Until(b.t, patience, what, func() bool {
		b.region.mu.Lock()
		defer b.region.mu.Unlock()
		return ok()
	})
}

// awaitAll waits until all shards are at an offset in each source, and have counted n records. Each record is progress.
func (b *bench) awaitAll(what string, offset int64, n uint64) {
	b.t.Helper()
	poll.Down(b.t, patience, what, func() int64 {
		b.region.mu.Lock()
		defer b.region.mu.Unlock()
		return int64(n) - int64(b.counted())
	})
	b.await(what, func() bool { return b.counted() == n && b.everywhereAt(offset) })
}

func newBench(t *testing.T, shards int) *bench { return newBenchOf(t, 2, shards) }

func newBenchOf(t testing.TB, partitions, shards int) *bench {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(int32(partitions), "events"), kfake.SeedTopics(1, "broken"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	ctx := context.Background()
	client, err := kafka.Dial(ctx, kafka.Config{Brokers: cluster.ListenAddrs()}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	b := &bench{t: t, partitions: partitions, broker: cluster, client: client, copies: client, file: jobFile, empty: 100 * time.Millisecond}
	for p := range int32(partitions) {
		id := crdt.Source{Region: "here", Topic: "events", Partition: p}
		b.sources = append(b.sources, Source{ID: id, First: crdt.FirstPoint(id, 0)})
	}
	b.region = newFakeRegion(shards, b.sources)
	return b
}

func newFakeRegion(shards int, sources []Source) *fakeRegion {
	r := &fakeRegion{take: make(chan []Assigned), down: map[int]bool{}, random: rand.New(rand.NewPCG(1, 2))}
	for range shards {
		s := &fakeShard{points: crdt.Frontier{}, count: map[string]uint64{}, idle: map[crdt.Source]crdt.Mark{}, horizon: crdt.MinTime}
		for _, source := range sources {
			s.points[source.ID] = source.First
		}
		r.shards = append(r.shards, s)
	}
	return r
}

var ofNewJob = []job.Pinned{{Name: plan.FilePin, Version: 1}}

func (b *bench) start(changes ...func(*Assigned)) {
	b.t.Helper()
	config := Config{Region: RegionConfig{"here", b.region}, Cluster: b.client, Shards: len(b.region.shards),
		Copies: func(crdt.RegionID) log.Readable { return b.copies }, Group: "lag", ParkAfter: 200 * time.Millisecond, FlushInterval: b.flush,
		EmptyInterval: b.empty, RecheckEvery: b.again, Memory: b.memory, Functions: b.functions, Catalogs: b.catalogs}
	if b.configure != nil {
		b.configure(&config)
	}
	w, err := New(config)
	if err != nil {
		b.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- w.Run(ctx) }()
	b.worker = w
	b.stop = func() {
		cancel()
		if err := <-done; err != nil {
			b.t.Error(err)
		}
		if left := w.used.Load(); left != 0 {
			b.t.Errorf("a stopped worker holds %d bytes", left)
		}
	}
	var pins []job.Pinned
	if b.pinned || b.functions != nil || b.catalogs != nil {
		pins = ofNewJob
	}
	a := Assigned{Generation: generation, Origin: b.sources[0].ID.Region, File: []byte(b.file), Pinned: pins, Sources: b.sources, Sides: b.sides}
	for _, change := range changes {
		change(&a)
	}
	b.region.take <- []Assigned{a}
}

func (b *bench) produce(n int, value func(i int) string) {
	b.t.Helper()
	p, err := kafka.NewProducer(b.client, kafka.ProducerConfig{}, hclog.NewNullLogger())
	if err != nil {
		b.t.Fatal(err)
	}
	defer p.Close()
	var ms []log.Message
	for i := range n {
		ms = append(ms, log.Message{Topic: "events", Partition: int32(i % b.partitions), Timestamp: 1000, Value: []byte(value(i))})
	}
	if err := p.Produce(context.Background(), ms); err != nil {
		b.t.Fatal(err)
	}
}

func event(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"k%d"}`, 1000+i, i%10) }

// counted returns the number of records that the shards have counted. The caller holds the region's lock.
func (b *bench) counted() (n uint64) {
	for _, s := range b.region.shards {
		for _, c := range s.count {
			n += c
		}
	}
	return n
}

func (b *bench) everywhereAt(offset int64) bool {
	for _, s := range b.region.shards {
		for _, p := range s.points {
			if p.Offset != offset {
				return false
			}
		}
	}
	return true
}

func TestEveryRecordOnceThroughLostAnswersAndRestarts(t *testing.T) {
	b := newBench(t, 3)
	b.region.refuse = 0.3
	b.start()
	for round := range 4 {
		b.produce(500, event)
		want := int64(250 * (round + 1))
		if round%2 == 1 {
			b.stop()
			b.start()
		}
		b.await("all points stand at the end", func() bool { return b.everywhereAt(want) })
	}
	b.stop()
	if n := b.counted(); n != 2000 {
		t.Errorf("the shards hold %d records of 2000", n)
	}
}

// withoutOne returns a condition: shard 1 of three is left behind, and the others are at an offset.
func (b *bench) withoutOne(offset int64) func() bool {
	return func() bool {
		for _, shard := range []int{0, 2} {
			for _, p := range b.region.shards[shard].points {
				if p.Offset != offset {
					return false
				}
			}
		}
		return b.worker.feederOf(generation).isParked(1)
	}
}

func TestAShardThatIsDownHoldsUpNobodyAndIsCaughtUp(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	for _, tasks := range []int{1, 3} { // one more than there are sources
		t.Run(fmt.Sprint(tasks, " tasks"), func(t *testing.T) { leaveAShardBehind(t, tasks) })
	}
}

func leaveAShardBehind(t *testing.T, tasks int) {
	b := newBench(t, 3)
	b.configure = func(c *Config) { c.Tasks = tasks }
	b.memory = 1024 // so that reading soon waits for it
	b.start()
	b.await("all are at work", func() bool { return b.region.asked >= 3 })
	b.region.mu.Lock()
	b.region.down[1] = true
	b.region.mu.Unlock()
	defer func() { b.stop() }()
	b.produce(1000, func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"key %d"}`, 1000+i, i) })
	b.await("the other shards have everything", b.withoutOne(500))
	b.region.mu.Lock()
	b.region.down[1] = false
	b.region.mu.Unlock()
	b.awaitAll("the shard has caught up", 500, 1000)
	b.produce(10, event)
	b.awaitAll("it is fed with the others again", 505, 1010)
}

// A shard that answers, and takes nothing, as where disks are full, is fed alone until it takes something: it would hold up the others again.
func TestAShardThatOnlyAnswersStaysBehind(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 3)
	b.memory = 1024
	b.region.deaf = map[int]bool{1: true}
	b.produce(1000, func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"key %d"}`, 1000+i, i) })
	b.start()
	defer func() { b.stop() }()
	b.await("the other shard has everything", b.withoutOne(500))
	b.region.mu.Lock()
	before := b.region.refused
	b.region.mu.Unlock()
	b.await("it has refused for longer than one is waited for", func() bool { return b.region.refused > before+40 })
	if !b.worker.feederOf(generation).isParked(1) {
		t.Error("the shard holds up the other one")
	}
	b.region.mu.Lock()
	b.region.deaf[1] = false
	b.region.mu.Unlock()
	b.awaitAll("it is caught up", 500, 1000)
}

// What a shard that is left behind had gathered takes no memory any more, also where nothing else is on its way: the others are read on for.
func TestAShardThatIsLeftBehindFreesItsMemory(t *testing.T) {
	t.Parallel()
	b := newBench(t, 3)
	b.memory = 1024
	b.start()
	defer func() { b.stop() }()
	b.await("all are at work", func() bool { return b.region.asked >= 3 })
	b.region.mu.Lock()
	b.region.down[1] = true
	b.region.mu.Unlock()
	more := func(n int) {
		b.produce(n, func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"key %d"}`, 1000+i, i) })
	}
	more(2)
	b.await("its first Advance is under way", func() bool { return b.region.lost > 0 })
	more(60) // gather behind it, and fill the memory
	b.await("the other shards have everything", b.withoutOne(31))
	more(60)
	b.await("the other shards have more", b.withoutOne(61))
}

// TestAShardThatGoesDownAgainKeepsNoMemory: the shard fails again while a task catches it up that has used up the worker's
// memory.
func TestAShardThatGoesDownAgainKeepsNoMemory(t *testing.T) {
	t.Parallel()
	b := newBench(t, 3)
	b.memory = 1024
	b.start()
	defer func() { b.stop() }()
	set := func(down, full bool) {
		b.region.mu.Lock()
		defer b.region.mu.Unlock()
		b.region.down[1], b.region.full = down, full
	}
	many := func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"key %d"}`, 1000+i, i) }
	b.await("all are at work", func() bool { return b.region.asked >= 3 })
	set(true, false)
	b.produce(1000, many)
	b.await("the other shards have everything without it", b.withoutOne(500))
	set(false, true)
	b.await("the shard is fed alone", func() bool { return b.region.refused > 0 && b.worker.used.Load() >= b.memory })
	set(true, false)
	b.produce(1000, many)
	b.await("the other shards have everything again", b.withoutOne(1000))
	set(false, false)
	b.awaitAll("the shard has caught up", 1000, 2000)
}

// Shards hear which sources are idle, and hear it again, since they forget it when their region was away.
func TestSilentSourcesAreIdleAtTheirPoint(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 2)
	b.start()
	defer func() { b.stop() }()
	b.produce(10, event)
	flagged := func() bool {
		for _, s := range b.region.shards {
			for _, src := range b.sources {
				if p := s.points[src.ID]; p.Offset != 5 || s.idle[src.ID] != p.Mark() {
					return false
				}
			}
		}
		return true
	}
	b.await("both shards hold the flags at the end", flagged)
	b.region.mu.Lock()
	clear(b.region.shards[1].idle)
	b.region.mu.Unlock()
	b.await("a shard that has forgotten them is told again", flagged)
}

func TestInvalidRecordsGoAside(t *testing.T) {
	b := newBench(t, 2)
	b.start()
	defer func() { b.stop() }()
	b.produce(4, func(i int) string {
		if i == 2 {
			return `{"ts":`
		}
		return event(i)
	})
	b.await("all is taken", func() bool { return b.everywhereAt(2) })
	rec, err := b.client.At(context.Background(), log.Partition{Topic: "broken"}, 0)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"source": "here/events/0", "offset": "1", "event_time": ""}
	for _, h := range rec.Headers {
		if w, ok := want[h.Key]; ok && w != string(h.Value) {
			t.Errorf("header %s is %q, want %q", h.Key, h.Value, w)
		}
		delete(want, h.Key)
	}
	if len(want) > 0 || string(rec.Value) != `{"ts":` {
		t.Errorf("the record aside is %q with %v, headers missing: %v", rec.Value, rec.Headers, want)
	}
}

// If records are read again, by this worker or the next one, they go to side outputs only once.
func TestWhatIsAsideIsWrittenOnce(t *testing.T) {
	b := newBench(t, 1)
	write := func(w *Worker, from, to int64) {
		t.Helper()
		var list []sideRecord
		for i := from; i < to; i++ {
			list = append(list, sideRecord{Message: log.Message{Topic: "broken", Value: []byte{byte(i)}}, stream: sideStream{source: b.sources[0].ID}, offset: i})
		}
		if err := w.sideWriters.write(t.Context(), generation, Original{Generation: generation}, list); err != nil {
			t.Fatal(err)
		}
	}
	var workers []*Worker
	for range 2 {
		w, err := New(Config{Region: RegionConfig{ID: "here", Link: b.region}, Cluster: b.client, Shards: 1, Group: "aside"})
		if err != nil {
			t.Fatal(err)
		}
		defer w.sideWriters.close()
		workers = append(workers, w)
	}
	write(workers[0], 0, 3)
	write(workers[0], 2, 4)
	write(workers[1], 0, 5)
	if err := workers[0].sideWriters.write(t.Context(), generation, Original{Generation: generation}, []sideRecord{{Message: log.Message{Topic: "broken"}, stream: sideStream{source: b.sources[0].ID}, offset: 9}}); err == nil {
		t.Error("a worker that was taken over from has written")
	}
	write(workers[0], 3, 6)
	var got []byte
	for at := int64(0); len(got) < 6; at++ {
		if rec, err := b.client.At(t.Context(), log.Partition{Topic: "broken"}, at); err == nil {
			got = append(got, rec.Value...)
		} else if !errors.Is(err, log.ErrNoRecord) {
			t.Fatalf("after %v: %v", got, err)
		}
	}
	if !bytes.Equal(got, []byte{0, 1, 2, 3, 4, 5}) {
		t.Errorf("aside are %v", got)
	}
}

func TestALogThatDoesNotFitStopsItsSourceAlone(t *testing.T) {
	t.Parallel()
	b := newBench(t, 2)
	b.produce(10, event)
	bad := b.sources[0].ID
	for _, s := range b.region.shards {
		p := s.points[bad].After(0, crdt.Hash{1}, 5, crdt.Counted)
		s.points[bad] = p
	}
	b.start()
	defer func() { b.stop() }()
	b.await("the source is reported as stopped and the other is read", func() bool {
		stopped, read := false, false
		for _, r := range b.region.reports {
			stopped = stopped || r.Source == bad && r.Stopped != ""
		}
		for _, s := range b.region.shards {
			read = s.points[b.sources[1].ID].Offset == 5
		}
		return stopped && read
	})
}

// later is the error of a shard without room.
type later struct{}

func (later) Error() string             { return "no room" }
func (later) RetryAfter() time.Duration { return 20 * time.Millisecond }

// TestARegionThatIsFullLosesNothing: if no shard accepts anything, none holds up another, and none is left behind to be fed
// alone.
func TestARegionThatIsFullLosesNothing(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	b := newBench(t, 3)
	b.memory = 512
	b.region.full = true
	b.start()
	defer func() { b.stop() }()
	b.produce(1000, event)
	b.await("all have refused for longer than one is waited for", func() bool { return b.region.refused > 150 })
	for shard := range 3 {
		if b.worker.feederOf(generation).isParked(shard) {
			t.Errorf("shard %d is left behind", shard)
		}
	}
	b.region.mu.Lock()
	b.region.full = false
	b.region.mu.Unlock()
	b.awaitAll("everything is there", 500, 1000)
}

func TestASlowShardIsWaitedForInProportionToTheOthers(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		others []time.Duration
		want   time.Duration
	}{
		{[]time.Duration{5 * ms, 9000 * ms, 20 * ms}, 2000 * ms},     // one that is down alone, and another one beside it
		{[]time.Duration{9000 * ms, 5 * ms, 9000 * ms}, 20_000 * ms}, // most are down
		{[]time.Duration{9000 * ms, 9000 * ms, 9000 * ms}, 36_000 * ms},
		{[]time.Duration{700 * ms, 1500 * ms, 900 * ms}, 3600 * ms},
		{nil, math.MaxInt64}, // it holds up nobody
	} {
		if got := parkTimeout(2000*ms, c.others); got != c.want {
			t.Errorf("beside shards that take %v one is waited for %v, want %v", c.others, got, c.want)
		}
	}
}

// A shard is waited for longer if its flushes are quick otherwise.
func TestAHiccupLeavesNoShardBehind(t *testing.T) {
	var to target
	for i, c := range []struct{ took, want time.Duration }{
		{time.Millisecond, 10 * time.Second}, {7 * time.Second, 10 * time.Second}, {3 * time.Second, 2 * time.Second},
	} {
		to.note(c.took)
		if got := to.minParkTimeout(2 * time.Second); got != c.want {
			t.Errorf("after flush %d the shard is waited for %v, want %v", i, got, c.want)
		}
	}
}

func (w *Worker) feederOf(g crdt.GenerationID) *feeder {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.feeders[work{g, "here"}]
}

func TestAdvancesThatAreTooLargeAreMadeSmaller(t *testing.T) {
	t.Parallel()
	b := newBench(t, 1)
	b.region.most = 2000
	many := func(i int) string { return fmt.Sprintf(`{"ts":%d,"k":"key-%d"}`, 1000+i, i) }
	b.produce(20_000, many)
	b.start()
	defer func() { b.stop() }()
	b.await("everything is there", func() bool { return b.everywhereAt(10_000) })
	if n := b.counted(); n != 20_000 {
		t.Errorf("the shard holds %d records of 20000", n)
	}
	if bytes := b.worker.feederOf(generation).batchBytes(); bytes >= maxBatch {
		t.Error("no Advance was too large: this test shows nothing")
	}
}

func TestWhatNoShardTakesStopsItsSources(t *testing.T) {
	b := newBench(t, 2)
	b.region.invalid = true
	b.start()
	defer func() { b.stop() }()
	b.produce(10, event)
	b.await("both sources are reported as stopped, and why", func() bool {
		stopped := 0
		for _, r := range b.region.reports {
			if strings.Contains(r.Stopped, "rejected the partition's records") && strings.Contains(r.Stopped, "a test") {
				stopped++
			}
		}
		return stopped == 2
	})
}
