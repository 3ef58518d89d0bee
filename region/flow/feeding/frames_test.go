package feeding

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// flushByInstall is flush for a region of one shard, which gets the new records within a whole copy of its state.
func (r *region) flushByInstall() {
	var stored []crdt.Delta
	r.view(0, 0, func(snap *shard.Snapshot, g *shard.StageView) error {
		return snap.Walk(g.Current("a"), crdt.MinTime, crdt.MaxTime, func(it *keyspace.Iter) bool {
			d := crdt.Delta{Slot: it.Slot(), Cell: bytes.Clone(it.Cell())}
			d.Slot.Key = bytes.Clone(d.Slot.Key)
			stored = append(stored, d)
			return true
		})
	})
	staged, err := r.machines[0].Propose(r.t.Context(), &shard.StagingBegin{Generation: r.id, Origin: "a"})
	r.must(err)
	a := r.worker.Flush(0)
	for i, deltas := range [][]crdt.Delta{stored, a.Deltas} {
		r.apply(0, &shard.StagingChunk{Generation: r.id, Origin: "a", Copy: staged.Copy, Number: uint32(i), Deltas: deltas})
	}
	moved := a.Ranges[0]
	r.apply(0, &shard.Install{Chunks: 2, Confirmed: []shard.SourceMark{{Source: moved.Source, Mark: moved.From}},
		Install: crdt.Install{Generation: r.id, Origin: "a", Copy: staged.Copy, Horizon: crdt.MinTime, To: crdt.Frontier{moved.Source: moved.To}}})
}

// check recomputes each stage as a query does, which uses no cache.
func TestCachedFramesFeedWhatRecomputationGives(t *testing.T) {
	const ofWindows = `sources: [{stage: in, key: [k]}], over: {values: {x: %s}}, select: {v: x}`
	for i, value := range []string{
		"{of: sum(v), range: [-20s, 0s]}", "{of: max(v), rows: [-12, 2]}", "distinct(v)", `{of: "quantile(v, 0.5)", range: [unbounded, -2s]}`, `"lag(v, 9)"`,
	} {
		t.Run(value, func(t *testing.T) {
			playFrames(newRegion(t, 1, fileOf(framed(value), byKey), usualLimits), uint64(i))
			playFrames(newRegion(t, 1, fileOf("{"+summed+"{tumbling: 1s}}", fmt.Sprintf(ofWindows, value)), usualLimits), uint64(i))
		})
	}
}

func TestSortedFramesFeedWhatRecomputationGives(t *testing.T) {
	const sorted = `sources: [{stage: in, key: [k]}], over: {order_by: [{by: v, order: descending}], values: {x: %s, y: sum(v)}}, select: {v: x + y}`
	for i, value := range []string{"rank()", "{of: max(v), range: [-2, 1]}", "{of: count(), rows: [unbounded, unbounded]}"} {
		t.Run(value, func(t *testing.T) {
			playFrames(newRegion(t, 1, fileOf("{"+summed+"{tumbling: 250ms}}", fmt.Sprintf(sorted, value)), usualLimits), uint64(i))
		})
	}
}

// playFrames writes records, many of them late, while memory runs short, copies are installed, rounds break off and leaders change.
func playFrames(r *region, seed uint64) {
	random, now, cached := rand.New(rand.NewPCG(seed, 2)), int64(100_000), 0
	write := func(n int) {
		for range n {
			now += random.Int64N(600)
			late := random.Int64N([]int64{1, 1, 1, 3000, 3000, 40_000}[random.IntN(6)])
			r.put(0, now-late, random.IntN(2), random.IntN(4), float64(random.IntN(90))/10)
		}
	}
	write(80)
	r.pass(time.Minute)
	for range 30 {
		write(1 + random.IntN(4))
		r.totals.most = 0
		switch random.IntN(12) {
		case 0:
			r.totals.most = 1 + r.totals.used.Load()*3/4
		case 1:
			r.flushByInstall()
			if r.generation(0).First().Spec.Over() != nil && r.totals.used.Load() != 0 {
				r.t.Fatal("frames outlive the copy that they were read from")
			}
		case 2:
			r.restart(0)
		case 3, 4: // the next leader reads the view of this plan, which is then no longer the newest
			r.flush()
			r.breakRounds()
			r.elect(0)
			write(3)
		}
		r.pass(5 * time.Second)
		r.check()
		if r.totals.used.Load() > 1000 {
			cached++
		}
	}
	if cached < 15 {
		r.t.Errorf("frames are cached after only %d rounds", cached)
	}
}

// breakRounds lets each feeder of the first shard take a step whose Feeds are lost.
func (r *region) breakRounds() {
	r.carry = func(keyspace.ShardID, *shard.Feed, func()) error { return errLost }
	for _, f := range r.feeders[0] {
		if _, err := r.step(f); !errors.Is(err, errLost) {
			r.must(err)
		}
	}
	r.carry = nil
}
