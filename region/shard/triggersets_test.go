package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/cache"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// triggerReplica plays a random history of a global job with two sets. The same seed gives the same commands.
type triggerReplica struct {
	*oneJob
	file    []byte
	rng     *rand.Rand
	pool    *cache.Pool // nil without a cache
	batches uint64
}

func newTriggerReplica(t *testing.T, file []byte, seed uint64, limit int64) *triggerReplica {
	memory := &budgettest.Memory{Limit: limit}
	t.Cleanup(func() { memory.WantReleased(t, 0) })
	file = bytes.Replace(file, []byte("count()"), []byte("count()\n      ids: distinct(id)\n      vs: distinct(v)"), 1)
	r := &triggerReplica{oneJob: newOneJob(t, file), file: file, rng: rand.New(rand.NewPCG(seed, 1))}
	if limit > 0 {
		r.pool = cache.NewPool(memory)
		r.o.TotalsMemory = r.pool
	}
	r.restart()
	return r
}

func (r *triggerReplica) restart() {
	if err := r.reload(); err != nil {
		r.tb.Fatal(err)
	}
	if r.pool == nil {
		r.sets = nil
	}
}

func (r *triggerReplica) try(c Command) Code {
	return r.Apply(r.State().Index+1, Encode(c)).(Result).Code
}

// events returns a region's next events. Their values repeat, within a region and between regions.
func (r *triggerReplica) events(region string) (crdt.Range, []crdt.Delta) {
	x, deltas := r.step(region, 0, map[string]int64{"busy": 1, fmt.Sprint(r.rng.IntN(3)): 1})
	for i := range deltas {
		cell := crdt.NewCell(r.State().Generation(r.id).Plan.First().Schema())
		for range 1 + r.rng.IntN(12) {
			cell.Touch(1)
			cell.Add(0, crdt.Null(), crdt.Order{})
			cell.Add(1, crdt.Text(fmt.Sprintf("%-60d", r.rng.IntN(300))), crdt.Order{})
			if r.rng.IntN(8) == 0 {
				cell.Add(2, crdt.Int(r.rng.Int64N(20)), crdt.Order{})
			}
		}
		deltas[i].Cell = cell.AppendTo(nil)
	}
	return x, deltas
}

// advanceAndSend applies an Advance, sometimes twice, and sends the dirty rows so that they can be marked again.
func (r *triggerReplica) advanceAndSend(region string) {
	x, deltas := r.events(region)
	c := &Advance{crdt.Advance{Generation: r.id, Origin: x.Source.Region, Ranges: []crdt.Range{x}, Deltas: deltas}}
	r.must(c)
	if r.rng.IntN(5) == 0 && r.try(c) != Duplicate {
		r.tb.Fatal("a repeated Advance is no duplicate")
	}
	if r.try(&outbox.Batch{Generation: r.id, N: r.batches + 1, To: outbox.GlobalEnd}) == Applied {
		r.batches++
		r.must(&outbox.Done{Generation: r.id, N: r.batches, Index: r.AppliedIndex(), All: true})
	}
}

// replaceOrigin installs other cells for region b. Region a goes on while they are staged.
func (r *triggerReplica) replaceOrigin() {
	x, deltas := r.events("b")
	number := r.must(&StagingBegin{Generation: r.id, Origin: "b"}).Copy
	r.must(&StagingChunk{Generation: r.id, Origin: "b", Copy: number, Deltas: deltas})
	r.advanceAndSend("a")
	r.must(&Install{Install: crdt.Install{Generation: r.id, Origin: "b", Copy: number, Horizon: crdt.MinTime, To: crdt.Frontier{x.Source: x.To}},
		Chunks: 1, Confirmed: []SourceMark{{Source: x.Source, Mark: x.From}}})
}

// erase drops the generation and begins it again, with copies of the same names.
func (r *triggerReplica) erase() {
	j, err := job.LoadJob("j", r.file)
	if err != nil {
		r.tb.Fatal(err)
	}
	r.must(&DropGeneration{ID: r.id})
	if r.pool != nil && r.pool.Stats().Entries > 0 {
		r.tb.Error("values of a dropped generation stay in memory")
	}
	r.must(&AddGeneration{ID: r.id, Name: j.Name, File: r.file, Meaning: j.Meaning(), Pinned: job.PinsOf(j)})
	for _, region := range []string{"a", "b"} {
		source := sourceOf(region, 0)
		r.must(&AddSources{Generation: r.id, Origin: source.Region, Sources: []crdt.SourcePoint{{Source: source, Point: crdt.FirstPoint(source, 0)}}})
	}
	r.batches = 0
}

func (r *triggerReplica) play(now int64) {
	switch r.rng.IntN(60) {
	case 0, 1:
		r.replaceOrigin()
	case 2:
		r.erase()
	case 3:
		r.write()
		r.restart()
	case 4, 5:
		r.try(&Horizon{Generation: r.id, H: now})
		r.try(&Expire{Generation: r.id, Slots: []crdt.Slot{{Time: crdt.MaxTime, Key: keyOf("busy")}}})
	}
	r.advanceAndSend([]string{"a", "b"}[r.rng.IntN(2)])
}

func playTriggers(t *testing.T, seed uint64) {
	const having = `having: "(ids + vs + n) % 3 == 0"` // any miscount soon changes what fires
	for _, file := range [][]byte{
		jobFile("{global: true, every: 1s}", having, withSink),
		jobFile("{global: true, count: 10}", having, withSink),
		jobFile("{global: true, count: 10}", withSink),
	} {
		plain, tiny, large := newTriggerReplica(t, file, seed, 0), newTriggerReplica(t, file, seed, 8<<10), newTriggerReplica(t, file, seed, 64<<20)
		for now := range int64(250) {
			for i, r := range []*triggerReplica{plain, tiny, large} {
				r.play(now)
				if r.State().Chain != plain.State().Chain {
					t.Fatalf("seed %d, step %d: replica %d has diverged in\n%s", seed, now, i, file)
				}
			}
		}
		if s := tiny.pool.Stats(); s.Hits == 0 || s.Rejections == 0 {
			t.Errorf("seed %d: the tiny cache is never used or never full: %+v", seed, s)
		}
		if s := large.pool.Stats(); s.Hits < 3*s.Misses || s.Hits < 250 {
			t.Errorf("seed %d: the large cache spares few reads: %+v", seed, s)
		}
	}
}

func TestCachedSetsChangeNoCommand(t *testing.T) { playTriggers(t, 0) }

func TestCachedSetsChangeNoCommandInManyHistories(t *testing.T) {
	long.Test(t, "it plays many histories")
	for seed := range uint64(3) {
		playTriggers(t, 1+seed)
	}
}

// Only jobs with a ttl or a table delete single slots, and they cache no sets. The cache does not rely on that.
func TestADeletedSlotLosesItsCachedSets(t *testing.T) {
	c, id := newTriggerSets(nil), crdt.GenerationID{1}
	c.of.Put(globalSlot{generation: id, key: "k"}, new(slotSum), 0)
	deleted := []crdt.Delta{{Slot: crdt.Slot{Time: crdt.MaxTime, Key: []byte("k")}}}
	c.note(&invalidation{writes: &Writes{Replaces: []Replace{{Generation: id, Deltas: deleted}}}})
	if c.of.Len() != 0 {
		t.Error("the entry outlives its slot")
	}
}
