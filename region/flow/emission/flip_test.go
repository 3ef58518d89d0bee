package emission

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// lateFile is a job that takes every record that produce makes. Each hides a row or shows it again.
var lateFile = strings.Replace(file, "n != 3", "n % 2 == 1", 1) + "allowed_lateness: 100ms\n"

// pair is two regions that take records and emit, each to a sink of its own, as the shard's owner.
type pair struct {
	t     *testing.T
	rng   *rand.Rand
	world *peertest.World
	id    crdt.GenerationID
	j     *plan.Plan
	sinks map[crdt.RegionID]*sink
	owner *peertest.Region
	now   int64              // event time
	times map[string][]int64 // of all records, by key
	// tables are the sinks of a second outlet, which the job has with an even seed.
	tables map[crdt.RegionID]*sink
	hooks  map[crdt.RegionID]*endpoint // for a job with hookSink

	memory  budgettest.Memory // of both
	padding atomic.Int64      // see padded

	mu       sync.Mutex
	emission map[crdt.RegionID]*Emission
}

func newPair(t *testing.T, seed uint64) *pair {
	t.Helper()
	return newPairOf(t, seed, lateFile)
}

func newPairOf(t *testing.T, seed uint64, file string) *pair {
	t.Helper()
	p := &pair{t: t, rng: rand.New(rand.NewPCG(seed, 1)), id: catalog.GenerationOf(1<<16|1, 1), emission: map[crdt.RegionID]*Emission{},
		sinks: map[crdt.RegionID]*sink{"a": mortal(seed), "b": mortal(seed + 1)}}
	if seed%2 == 0 {
		file, p.tables = withSinks(file, kafkaSink, tableSink), map[crdt.RegionID]*sink{"a": mortal(seed + 2), "b": mortal(seed + 3)}
	}
	p.hooks = map[crdt.RegionID]*endpoint{"a": {}, "b": {}}
	p.world = peertest.New(t, peertest.Options{Lead: p.emit}, "a", "b")
	p.owner, p.times = p.world.Region("a"), map[string][]int64{}
	var err error
	p.j, err = job.LoadJob("job", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range p.world.Regions {
		s := source(r.Name)
		r.Must(&shard.AddGeneration{ID: p.id, Name: "counts", File: []byte(file), Meaning: p.j.Meaning()},
			&shard.AddSources{Generation: p.id, Origin: r.Name, Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
	}
	return p
}

// mortal returns a sink whose writers die around some of their commits.
func mortal(seed uint64) *sink {
	rng := rand.New(rand.NewPCG(seed, 2))
	return &sink{die: func(bool) bool { return rng.IntN(8) == 0 }}
}

// emit is a task of a region's leader.
func (p *pair) emit(ctx context.Context, r *peertest.Region) {
	e := New(Config{Replica: r.Replica, Sinks: byOutlet{sinks.KafkaKind: p.sinks[r.Name], table: p.tables[r.Name], hook: p.hooks[r.Name]},
		Others: padded{r.Shard, &p.padding}, SinkMemory: &p.memory})
	p.mu.Lock()
	p.emission[r.Name] = e
	p.mu.Unlock()
	e.Run(ctx, nil)
}

func (p *pair) other(r *peertest.Region) *peertest.Region {
	if r.Name == "a" {
		return p.world.Region("b")
	}
	return p.world.Region("a")
}

func (p *pair) generation(r *peertest.Region) *shard.Generation {
	return r.Replica.State().Generation(p.id)
}

// produce has each region take a record of its own log: most are of the present, some of windows that were sent.
func (p *pair) produce() {
	p.t.Helper()
	p.now += p.rng.Int64N(4)
	for _, r := range p.world.Regions {
		at := max(0, p.now-p.rng.Int64N(4))
		if p.rng.IntN(3) == 0 {
			at = max(0, p.now-p.rng.Int64N(60))
		}
		p.record(r, string(rune('u'+p.rng.IntN(4))), at)
	}
}

// record has a region take a record of its own log.
func (p *pair) record(r *peertest.Region, key string, at int64) {
	p.t.Helper()
	p.times[key] = append(p.times[key], at)
	m := machine{t: p.t, id: p.id, j: p.j}
	s := source(r.Name)
	st, _ := p.generation(r).SourceState(s)
	r.Must(&shard.Advance{Advance: crdt.Advance{Generation: p.id, Origin: r.Name, Deltas: []crdt.Delta{m.delta(r.Name, key, at)},
		Ranges: []crdt.Range{{Source: s, From: st.Point.Mark(),
			To: st.Point.After(st.Point.Offset, crdt.Hash{byte(st.Point.Offset)}, p.now, crdt.Counted)}}}})
}

// own changes a region's record of ownership.
func (p *pair) own(r *peertest.Region, c election.Command) {
	p.t.Helper()
	r.Must(&ownedlog.Change{Revision: r.Replica.State().Ownership().Revision, Command: c})
}

// claim makes a region the owner. What it returns has the other one know that.
func (p *pair) claim(to *peertest.Region) (tell func()) {
	p.t.Helper()
	rec := to.Replica.State().Ownership().Record
	e, last := rec.Promised, rec.LastID()
	if e.Owner() != rec.Self {
		e = e.Next(rec.Self)
		p.own(to, election.Command{Kind: election.Promise, Epoch: e})
	}
	first := election.EntryID{Epoch: e, Position: last.Position + 1}
	c := election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: last, Last: first.Position, Confirmed: first.Position,
		Floor: last.Position, Control: []election.Control{{EntryID: first, Config: rec.Config()}}}}
	p.own(to, c)
	p.owner = to
	return func() { p.own(p.other(to), c) }
}

// flip hands the shard over as planned.
func (p *pair) flip() {
	p.t.Helper()
	from, to := p.owner, p.other(p.owner)
	p.mu.Lock()
	e := p.emission[from.Name]
	p.mu.Unlock()
	release, err := e.Hold(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	rec := to.Replica.State().Ownership().Record
	p.own(from, election.Command{Kind: election.Promise, Epoch: rec.Promised.Next(rec.Self)})
	release()
	tell := p.claim(to)
	tell()
}

// settle waits until both regions hold the same and all of it is sent.
func (p *pair) settle() {
	p.t.Helper()
	for _, r := range p.world.Regions {
		own, _ := p.generation(r).SourceState(source(r.Name))
		p.world.Await("all records are everywhere", func() bool {
			st, _ := p.generation(p.other(r)).SourceState(own.Source)
			return st.Point == own.Point
		})
	}
	p.world.Await("the owner knows how far the other region has sent", func() bool {
		return p.owner.Shard.Shown(p.generation(p.owner)) == p.generation(p.other(p.owner)).Shown()
	})
	p.owner.Must(&shard.Reach{}) // any command has it look
	p.world.Await("all is sent", func() bool {
		g := p.generation(p.owner)
		for _, o := range g.Outboxes() {
			if o.From != "" || o.Theirs < p.owner.Shard.Shown(g) || o.Open != nil || o.Pending > 0 || o.Full != outbox.LastEnd(p.j.Last(), g.Watermark) {
				return false
			}
			if o.PendingRepair.Lacks() || o.PassDue() || o.Away { // batches have skipped what is left to a repair
				return false
			}
		}
		return true
	})
}

// version is one that a sink has of a row.
type version struct {
	epoch    uint64
	revision int
	complete bool
	value    string
}

func (v version) above(o version) bool {
	if v.epoch != o.epoch {
		return v.epoch > o.epoch
	}
	return v.revision > o.revision || v.revision == o.revision && v.complete && !o.complete
}

// versions returns what the sinks of an outlet hold in all regions, by identity.
func (p *pair) versions(outlet string) map[string][]version {
	all, sinks := map[string][]version{}, p.sinks
	if outlet == table {
		sinks = p.tables
	}
	for _, s := range sinks {
		s.mu.Lock()
		for i, text := range s.values {
			id, rest, _ := strings.Cut(text, ` "`)
			_, after, _ := strings.Cut(rest, `revision":`)
			n, err := strconv.Atoi(after[:strings.IndexByte(after, ',')])
			if err != nil {
				p.t.Fatal(err)
			}
			all[id] = append(all[id], version{s.epochs[i], n, strings.HasSuffix(text, `"complete":true`), text})
		}
		s.mu.Unlock()
	}
	return all
}

// checkLast demands that the highest version of every row is what the shard holds, and that those which having hides are taken back.
func (p *pair) checkLast() {
	p.t.Helper()
	for _, outlet := range p.j.Emit.Outlets() {
		p.checkLastOf(outlet)
	}
}

func (p *pair) checkLastOf(outlet string) {
	p.t.Helper()
	snap, err := p.owner.Replica.Snapshot()
	if err != nil {
		p.t.Fatal(err)
	}
	defer snap.Close()
	g, all, count := snap.Generation(p.id).For(outlet), p.versions(outlet), 0
	err = snap.Rows(g.StageView, rows.Span{From: crdt.MinTime, To: g.Outbox.Full, Hidden: true}, func(row *rows.Row) error {
		count++
		want := short(rows.NewJSON(p.j.Last()).AppendRow(nil, row, true))
		id, _, _ := strings.Cut(want, ` "`)
		last, retracted := version{}, false
		for _, v := range all[id] {
			if v.above(last) {
				last = v
			}
		}
		if row.Hidden {
			retracted, want = true, "" // or never shown
		}
		if retracted && last.value != "" && !strings.Contains(last.value, `"retracted":true`) || !retracted && last.value != want {
			p.t.Errorf("the last of %s is %+v, want %q; hidden %v", id, last, want, row.Hidden)
		}
		return nil
	})
	if err != nil || count == 0 {
		p.t.Errorf("%d rows: %v", count, err)
	}
}

// However often the shard is handed over as planned, while records come, late ones too, and writers die: each version of a row is in
// one region's topic, once, and the last one is what the shard holds.
func TestPlannedFlipsRepeatNothing(t *testing.T) {
	long.Test(t, "it plays many histories")
	t.Parallel()
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newPair(t, seed)
			for range 10 {
				p.some()
				p.flip()
			}
			p.settle()
			p.checkLast()
			for _, outlet := range p.j.Emit.Outlets() {
				for id, list := range p.versions(outlet) {
					seen := map[string]version{}
					for _, v := range list {
						if o, twice := seen[v.value]; twice {
							t.Errorf("%s is there twice: %+v, %+v", id, o, v)
						}
						seen[v.value] = v
					}
				}
			}
		})
	}
}

// A region that takes the shard over while the owner is cut off, and sends on, can't know what that has sent: versions may repeat. The
// last of each row, by epoch first, is what the shard holds anyway, and what having hides is taken back.
func TestLatestRowsAreRightThoughADeposedOwnerKeepsSending(t *testing.T) {
	long.Test(t, "it plays many histories")
	t.Parallel()
	for seed := range uint64(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newPair(t, seed)
			for range 4 {
				p.some()
				p.cut()
				p.some()
				tell := p.claim(p.other(p.owner))
				p.some()
				p.world.Between("a", "b", (*peertest.Proxy).Heal)
				for _, r := range p.world.Regions {
					r.Must(&shard.Reach{})
				}
				p.some()
				tell()
			}
			p.some()
			p.settle()
			p.checkLast()
		})
	}
}

// cut cuts the regions off from each other; both send on without the other's records.
func (p *pair) cut() {
	p.t.Helper()
	p.world.Between("a", "b", (*peertest.Proxy).Cut)
	for _, r := range p.world.Regions {
		gone := []crdt.RegionID{p.other(r).Name}
		r.Must(&shard.Reach{Unreachable: gone, Excluded: []shard.Exclusion{{Generation: p.id, Regions: gone}}})
	}
}

// A row that a lost owner has sent, and that having hides since, is taken back by the next one.
func TestATakeoverTakesBackWhatHavingHides(t *testing.T) {
	p := newPair(t, 1)
	a, b := p.world.Region("a"), p.world.Region("b")
	p.now = 15
	p.record(a, "x", 5)
	p.record(b, "y", 6)
	p.world.Await("both rows are sent", func() bool { return len(p.sinks["a"].taken()) == 2 })
	p.world.Await("both regions have both", func() bool {
		st, _ := p.generation(b).SourceState(source("a"))
		return st.Point.Offset == 1
	})
	p.cut()
	p.record(b, "x", 7)
	p.claim(b)
	want := []string{`-.010 x "revision":2,"retracted":true`, `-.010 y "n":1,"revision":1,"complete":true`}
	p.world.Await("the next owner has sent what there is", func() bool { return len(p.sinks["b"].taken()) == len(want) })
	check(t, p.sinks["b"], want...)
}

// A sink that is down in the middle of a batch keeps neither the shard from being handed over, nor the other sink from getting each
// version once from the next owner.
func TestASinkThatIsDownHoldsUpNeitherAFlipNorOtherSinks(t *testing.T) {
	p := newPair(t, 0)
	a, b := p.world.Region("a"), p.world.Region("b")
	p.tables["a"].set(errors.New("no route"))
	p.now = 15
	p.record(a, "x", 5)
	p.record(b, "y", 6)
	p.world.Await("Kafka has both rows, and the table's batch is open", func() bool {
		return len(p.sinks["a"].taken()) == 2 && p.generation(a).For(table).Outbox.Open != nil
	})
	p.flip()
	p.now = 25
	p.record(a, "x", 15)
	p.record(b, "y", 16)
	p.settle()
	rows := []string{`-.010 x "n":1,"revision":1,"complete":true`, `-.010 y "n":1,"revision":1,"complete":true`,
		`.010-.020 x "n":1,"revision":1,"complete":true`, `.010-.020 y "n":1,"revision":1,"complete":true`}
	check(t, p.sinks["a"], rows[:2]...)
	check(t, p.sinks["b"], rows[2:]...)
	check(t, p.tables["a"])
	check(t, p.tables["b"], rows...)
}

// some produces a few records.
func (p *pair) some() {
	p.t.Helper()
	for range p.rng.IntN(30) {
		p.produce()
	}
}

// An owner that has lost its way to a sink can't close its batch, and so never tells what it has sent.
func TestRowsGoOnAfterAFlipFromAnOwnerThatCannotCloseItsBatch(t *testing.T) {
	long.Test(t, "it waits for the former owner")
	t.Parallel()
	p := newPair(t, 0)
	a, b := p.world.Region("a"), p.world.Region("b")
	p.tables["a"].set(errors.New("no route"))
	p.now = 15
	p.record(a, "x", 5)
	p.record(b, "y", 6)
	p.world.Await("the table's batch is open", func() bool { return p.generation(a).For(table).Outbox.Open != nil })
	p.tables["a"].mu.Lock() // every call hangs
	defer p.tables["a"].mu.Unlock()
	p.claim(b)()
	p.now = 25
	p.record(a, "x", 15)
	p.record(b, "y", 16)
	p.world.Await("the new owner sends", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if why := p.emission["b"].reasons.of(outletID{p.id, table}); strings.Contains(why, "to report which rows it wrote") {
			t.Fatalf("the rows wait: %s", why)
		}
		return len(p.tables["b"].taken()) > 0
	})
	if p.generation(b).For(table).Outbox.Began == 0 {
		t.Error("the former owner has told what it has sent")
	}
}
