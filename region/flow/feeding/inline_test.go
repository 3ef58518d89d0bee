package feeding

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

// rekeyed returns a job that joins the table a by its g with the table b, and whose last stage reads that as mid.
func rekeyed(how, last string) string {
	join := `{sources: [{as: a, stage: in, key: {k: g}}, {as: b, topic: b, ` + upserts + `}], select: {g: a.v, v: b.v}, ` + how + `}`
	return withSink(fileOf(table+", mid: "+join, strings.ReplaceAll(last, "stage: in", "stage: mid")))
}

func withSink(file string) string {
	return strings.Replace(file, "{name: a,", "{name: a, emit: {from: owner, sinks: [{kafka: {topic: out}}]},", 1)
}

// globalJobs have only global stages. Each has a digest of which commands leave their changes to its feeders in playChanges.
var globalJobs = []struct {
	file      string
	decisions uint16
}{
	{withSink(fileOf(table, sums)), 15624},
	{withSink(fileOf(table, top)), 15624},
	{withSink(fileOf(table, byKey)), 15624},
	{withSink(fileOf(ranked, `sources: [{stage: in, explode: v, key: [g], aggregates: {n: count(), v: sum(v)}}]`)), 15624},
	{withSink(fileOf("{"+summed+"{global: true}}", top)), 15624},
	{withSink(fileOf(table+`, mid: {sources: [{stage: in, where: "k == 1", aggregates: {n: count()}}]}`, `sources: [{stage: mid}], select: {n: n}`)), 47154},
	{withSink(fileOf(table+", mid: {"+top+"}", `sources: [{stage: mid, key: [f], aggregates: {d: sum(d)}}]`)), 28507},
	{withSink(fileOf(joinOf(events, upserts, "join: {type: full}"), sums)), 15624},
	{withSink(fileOf(joinOf(events, events, "join: {}, window: {global: true}"), sums)), 15624},
	{withSink(fileOf(joinOf(upserts, upserts, `join: {type: full, on: "a.g != b.g"}`), sums)), 15624},
	{rekeyed("join: {}", byKey), 22583},
	{rekeyed("join: {type: left}", top), 22583},
	{rekeyed("join: {type: full}", sums), 47952},
}

// playChanges writes batches of records, and calls then after each. Some batches are too large to be fed inline, and some keys have more
// records than are carried.
func playChanges(r *region, seed uint64, then func()) {
	random, inputs := rand.New(rand.NewPCG(seed, 2)), r.job.Sources()
	for i := range int64(24) {
		records, keys := 1+random.IntN(12), 40
		if i%10 == 7 {
			records, keys = 3*shard.MaxInlineSlots, 900
		}
		for range records {
			input, k := random.IntN(len(inputs)), random.IntN(keys)
			if inputs[input].Table && random.IntN(5) == 0 {
				r.write(input, i, fmt.Sprintf(`{"k":%d}`, k), "")
			} else {
				r.put(input, i, k, random.IntN(2)*random.IntN(keys), []any{1, 2, 7, 0.1, "null"}[random.IntN(5)])
			}
		}
		r.flush()
		then()
	}
}

// follow gives the first shard a follower, whose caches have no room at all.
func (r *region) follow() *machine {
	m, starved := r.machines[0], &region{t: r.t, limits: r.limits, config: r.config}
	starved.totals.most = 1
	_, err := m.Checkpoint("follower")
	r.must(err)
	m.follower = starved.newMachineIn(m.files, "second", 0, len(r.machines))
	r.must(m.follower.Restore("follower"))
	return m.follower
}

func TestChangesFromMemoryGiveTheBytesThatTheStoreGives(t *testing.T) {
	for i, j := range globalJobs {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			for seed := range long.Rounds(uint64(6)) {
				config := shard.Config{Rounds: seed%2 == 1}
				r, random := newRegionWith(t, config, 1+int(seed+uint64(i))%3/2, j.file, usualLimits), rand.New(rand.NewPCG(seed, uint64(i)))
				r.totals.most = []int64{0, 60_000}[random.IntN(2)]
				follower := r.follow()
				playChanges(r, seed, func() {
					if random.IntN(20) == 0 {
						r.restart(keyspace.ShardID(random.IntN(len(r.machines))))
					}
					if random.IntN(3) > 0 {
						r.pass(2 * time.Second)
						r.check()
					}
				})
				if follower.State().Chain != r.machines[0].State().Chain {
					t.Errorf("seed %d: a replica without caches has another state", seed)
				}
			}
		})
	}
}

// Replicas of two builds that decide differently stop each other. So a failure here calls for a new format, and not for a new digest.
func TestWhatIsFedInlineNeverChanges(t *testing.T) {
	for i, j := range globalJobs {
		r, decisions := newRegion(t, 1, j.file, usualLimits), ""
		r.pass(2 * time.Second)
		playChanges(r, 0, func() {
			for _, box := range r.generation(0).Feeders() {
				decisions += fmt.Sprint(min(box.Pending, 1))
			}
			r.pass(2 * time.Second)
		})
		if got := uint16(xxh3.HashString(decisions)); got != j.decisions {
			t.Errorf("job %d: the digest is %d, want %d. Changes were left to feeders at each 1 of %s", i, got, j.decisions, decisions)
		}
	}
}

func TestASmallChangePassesAllStagesOfItsShardInOneCommand(t *testing.T) {
	r := newRegion(t, 1, rekeyed("join: {}", byKey), usualLimits)
	r.pass(time.Second)
	for k := range 20 {
		r.put(0, 1000*int64(k), k, k, k)
		r.put(1, 1000*int64(k), k, k, k)
		r.flush()
		if g := r.generation(0); r.check() != k+1 || g.Result().Watermark != g.Watermark {
			t.Fatalf("the last stage has %d rows at %d, want %d at %d", r.check(), g.Result().Watermark, k+1, g.Watermark)
		}
	}
}

func TestAnUpdateThatMeetsManyRowsIsLeftToTheFeeder(t *testing.T) {
	const rows = 2 * shard.MaxInlineRows
	r := newRegion(t, 1, rekeyed("join: {}", byKey), usualLimits)
	for k := range rows {
		r.put(0, 1000, k, 7, k)
	}
	r.pass(time.Minute)
	r.put(1, 2000, 7, 0, 1)
	if got := r.pass(time.Minute); got.added != rows || r.check() != rows {
		t.Errorf("the feeder sends %+v", got)
	}
	r.put(0, 3000, 5, 7, -1)
	if got := r.pass(time.Minute); got.added != 0 || r.check() != rows {
		t.Errorf("for one row of the key's many, the feeder sends %+v", got)
	}
}

// A replica that remembers a group as too large must decide like one that reads it.
func TestAGroupThatHasShrunkIsFedInlineAgain(t *testing.T) {
	const rows = 500
	r := newRegion(t, 1, rekeyed("join: {}", byKey), usualLimits)
	follower := r.follow()
	for k := range rows {
		r.put(0, 1000, k, 7, k)
	}
	r.pass(time.Minute)
	for k := range rows {
		r.put(0, 2000, k, 8+k, k)
		r.pass(time.Second)
		if k%100 == 0 || k == rows-2 {
			r.put(1, 2000, 7, 0, k)
			r.pass(time.Second)
		}
	}
	r.put(1, 3000, 7, 0, -1)
	if got := r.pass(time.Minute); got.added != 0 || follower.State().Chain != r.machines[0].State().Chain {
		t.Errorf("the feeder sends %+v, or a replica without caches has another state", got)
	}
}

func TestAJoinThatFitsInMemorySoonReadsNothingFromTheStore(t *testing.T) {
	const rows, batch = 4000, 100
	r := newRegionOfRounds(t, 1, rekeyed("join: {}", byKey), usualLimits)
	for k := range rows {
		r.put(0, 1000, k, k, 0)
		r.put(1, 1000, k, 0, 0)
	}
	r.pass(time.Minute)
	r.restart(0)
	var reads int64
	for first := 0; first < 10*batch; first += batch { // no key comes twice
		for k := first; k < first+batch; k++ {
			r.put(0, 2000, k*37%rows, k*37%rows, 1)
		}
		before := r.machines[0].store.Reads()
		r.pass(time.Second)
		reads = r.machines[0].store.Reads().Entries - before.Entries
	}
	if r.check(); reads > 0 {
		t.Errorf("the last batch has read %d entries", reads)
	}
}
