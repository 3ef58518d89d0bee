package feeding

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// expire raises a shard's horizon to its floor.
func (r *region) expire(id keyspace.ShardID) {
	floor := int64(crdt.MinTime)
	r.view(id, 0, func(snap *shard.Snapshot, g *shard.StageView) (err error) {
		floor, err = snap.Floor(g.Generation)
		return err
	})
	if floor > r.generation(id).Horizon {
		r.apply(id, &shard.Horizon{Generation: r.id, H: floor})
	}
}

func TestAboveItsHorizonAStageHasWhatItWouldHaveIfNothingExpired(t *testing.T) {
	long.Test(t, "it plays many histories")
	sessions, interval := "{"+summed+"{session: 1s}}", "{"+joining+"join: {type: full, between: [-2s, 3s]}}"
	lookup := `{sources: [{as: a, topic: a, ` + events + `}, {as: b, topic: b, format: json, table: true, envelope: upsert, key: [k]}], ` +
		`select: {g: a.g, v: b.v}, join: {type: left, lookup: b}}`
	selected := func(first string) string { return first + ", mid: {" + byKey + "}" }
	afterMid := func(rest string) string { return strings.Replace(rest, "stage: in", "stage: mid", 1) }
	for i, file := range []string{
		fileOf("{"+summed+"{tumbling: 2s}}", top+", window: {hopping: 7s, every: 3s}"),
		fileOf("{"+summed+"{hopping: 5s, every: 2s}}", sums),
		fileOf(selected("{"+summed+"{cumulative: 6s, every: 2s}}"), afterMid(top)+", window: {tumbling: 5s}"),
		fileOf(sessions, top+", window: {cumulative: 8s, every: 2s}, max_session: 2s"),
		fileOf(selected(sessions), afterMid(sums)+", window: {tumbling: 3s}, max_session: 2s"),
		fileOf(selected(interval), afterMid(top)+", window: {hopping: 4s, every: 2s}"),
		fileOf(interval, top),
		fileOf(lookup, top+", window: {tumbling: 500ms}"),
		fileOf(`{sources: [{topic: a, `+events+`, unique: g}], select: {g: g, v: v}}`, sums+", window: {tumbling: 300ms}"),
		fileOf(`{sources: [{topic: a, `+events+`}], select: {g: g, v: v}}`, top+", window: {tumbling: 300ms}"),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			file = strings.Replace(file, "allowed_lateness: 1h", "allowed_lateness: 4s", 1)
			expireAtRandom(newRegion(t, 3, strings.Replace(file, "forever", "4s", 1), tiny), newRegion(t, 3, file, usualLimits), uint64(100*i))
		})
	}
}

// expireAtRandom gives two regions the same records. In the first, horizons pass, also in the middle of a round, while Feeds are lost and
// leaders change.
func expireAtRandom(r, whole *region, seed uint64) {
	random, time0 := rand.New(rand.NewPCG(seed, 2)), int64(100_000)
	r.carry = func(to keyspace.ShardID, f *shard.Feed, apply func()) error {
		fate := xxh3.HashSeed(shard.Encode(f), seed+uint64(to)+uint64(r.clock.UnixMilli())) % 50
		if fate%5 == 1 {
			r.expire(f.From)
		}
		if fate != 0 {
			apply()
		}
		if fate <= 1 {
			return errLost
		}
		return nil
	}
	for range 40 {
		for range random.IntN(12) {
			input, at, k := random.IntN(len(r.job.Sources())), time0-random.Int64N(1+5000*random.Int64N(2)), random.IntN(6)
			g, v := random.IntN(4), []any{1, 2, 7, 0.1, "null"}[random.IntN(5)]
			r.put(input, at, k, g, v)
			whole.put(input, at, k, g, v)
			time0 += random.Int64N(300)
		}
		r.flush()
		for range 12 {
			id := keyspace.ShardID(random.IntN(len(r.feeders)))
			r.clock = r.clock.Add(time.Duration(random.IntN(900)) * time.Millisecond)
			if random.IntN(40) == 0 {
				r.elect(id)
			}
			if _, err := r.step(r.feeders[id][random.IntN(len(r.feeders[id]))]); err != nil && !errors.Is(err, errLost) {
				r.t.Fatal(err)
			}
			r.expire(id)
		}
	}
	r.carry = nil
	r.pass(time.Minute)
	whole.pass(time.Second)
	r.checkAgainst(whole)
}

// checkAgainst demands that the last stage has dropped some slots, and has all others as in a region that keeps everything.
func (r *region) checkAgainst(whole *region) {
	r.t.Helper()
	last, want := len(r.job.Stages)-1, slots{}
	for _, id := range keyspace.Shards(len(r.machines)) {
		whole.view(id, last, func(snap *shard.Snapshot, g *shard.StageView) error {
			return snap.Cells(g, r.generation(id).Result().Horizon+1, crdt.MaxTime, func(slot crdt.Slot, cell []byte) (bool, error) {
				want.put(id, slot, cell)
				return true, nil
			})
		})
	}
	if got, all := r.held(last), whole.held(last); !maps.Equal(got, want) || len(got) == 0 || len(got) == len(all) {
		r.t.Fatalf("of %d slots the last stage has\n%q\nin place of\n%q", len(all), got, want)
	}
}
