package feeding

import (
	"errors"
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

// First stages over the fields k, g and v. Their rows have the key k, and the values g and v.
const (
	events  = `format: json, time: {field: ts, unit: ms}, key: [k]`
	summed  = `sources: [{topic: a, ` + events + `, aggregates: {g: last(g), v: sum(v)}}], having: "g != 3", window: `
	table   = `{sources: [{topic: a, format: json, table: true, envelope: upsert, key: [k]}], select: {g: g, v: v}}`
	ranked  = `{sources: [{topic: a, ` + events + `, aggregates: {v: "topn(v, ts, 3)", g: last(g)}}], having: "g != 3", window: {global: true}}`
	joining = `sources: [{as: a, topic: a, ` + events + `}, {as: b, topic: b, ` + events + `}], select: {g: a.g, v: b.v}, `

	// joiningStored is joining with a last stage that is stored, since unique may take a pair back.
	joiningStored = `sources: [{as: a, topic: a, unique: v, ` + events + `}, {as: b, topic: b, ` + events + `}], select: {g: a.g, v: b.v}, `
)

// Later stages.
const (
	sums     = `sources: [{stage: in, key: [g], aggregates: {n: count(), v: sum(v), q: "quantile(v, 0.5)"}}]`
	top      = `sources: [{stage: in, key: [g], aggregates: {v: "topn(k, v, 2)", f: first(k), d: distinct(k)}}]`
	exploded = `sources: [{stage: in, explode: v, where: "v != 7"}], select: {place: $rank, v: v}`
	byKey    = `sources: [{stage: in, key: [k]}], select: {g: g, v: v}`
)

const upserts = events + `, table: true, envelope: upsert`

func joinOf(a, b, how string) string {
	return fmt.Sprintf("{sources: [{as: a, topic: a, %s}, {as: b, topic: b, %s}], select: {g: a.g, v: b.v}, %s}", a, b, how)
}

func fileOf(first, rest string) string {
	return fmt.Sprintf("{name: a, retention: forever, allowed_lateness: 1h, stages: {in: %s}, %s}", first, rest)
}

// framed returns a first stage whose v is a window function. It has only two keys, so that they are long.
func framed(value string) string {
	return `{sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: {k: "k % 2"}}], over: {values: {x: ` + value + `}}, select: {g: g, v: x}}`
}

var tiny = limits{flush: 400, chunk: 300, held: 900, keys: 3, spans: 3}

var errLost = errors.New("the message is lost")

func TestEveryStageEndsWithTheBytesThatItsInputGives(t *testing.T) {
	long.Test(t, "it plays many histories")
	tumbling, global := "{"+summed+"{tumbling: 2s}}", "{"+summed+"{global: true}}"
	interval := "{" + joining + "join: {type: full, between: [-2s, 3s]}}"
	for i, file := range []string{
		fileOf(tumbling, sums),
		fileOf(tumbling, top+", window: {hopping: 8s, every: 4s}"),
		fileOf(tumbling, top+", window: {global: true}"),
		fileOf("{"+summed+"{hopping: 4s, every: 1s}}, mid: {"+top+"}", `sources: [{stage: mid, explode: v}], select: {place: $rank, k: v}`),
		fileOf("{"+summed+"{session: 1s}}", sums+", window: {cumulative: 8s, every: 2s}, max_session: 3s"),
		fileOf(global, top),
		fileOf(table, sums),
		fileOf(table, byKey),
		fileOf(table, `sources: [{stage: in, key: [g, k]}], select: {v: v}`),
		fileOf(interval, top+", window: {tumbling: 2s}"),
		fileOf(interval, byKey),
		fileOf("{"+joining+"join: {type: left}, window: {global: true}}", byKey),
		fileOf(ranked, exploded),
		fileOf(global, `sources: [{stage: in, key: [k, g], aggregates: {v: max(v)}}]`),
		fileOf(table+", mid: {"+byKey+"}", `sources: [{stage: mid, key: [g], aggregates: {v: last(v)}}]`),
		fileOf(table+`, mid: {sources: [{stage: in, where: "k == 1", aggregates: {n: count()}}]}`, `sources: [{stage: mid}], select: {n: n}`),
		fileOf(tumbling, `sources: [{stage: in, time: window_start, key: [g], aggregates: {v: max(v)}}], window: {tumbling: 4s, offset: 1s}`),
		fileOf(joinOf(events, upserts, "join: {type: full}"), sums),
		fileOf(joinOf(upserts, upserts, `join: {type: full, on: "a.g != b.g"}`), byKey),
		fileOf(joinOf(events, upserts, "join: {type: left, lookup: b}"), sums+", window: {tumbling: 2s}"),
		fileOf(joinOf(events+", unique: g", events, "join: {type: full}, window: {tumbling: 4s}"), top),
		fileOf(joinOf(events, events, "join: {type: left, between: [-2s, 3s], every: 100ms}"), byKey),
		fileOf(framed("{of: sum(v), range: [-3s, 0s]}"), top+", window: {tumbling: 2s}"),
		fileOf(framed("{of: max(v), rows: [-2, 1]}"), sums),
		fileOf(framed("sum(v)"), sums),
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			for seed, l := range []limits{tiny, usualLimits} {
				playAtRandom(newRegion(t, 3, file, l), uint64(100*i+seed))
			}
		})
	}
}

// playAtRandom writes records, some of them late, while Feeds and their answers are lost and leaders change.
func playAtRandom(r *region, seed uint64) {
	random, inputs, time0 := rand.New(rand.NewPCG(seed, 1)), r.job.Sources(), int64(100_000)
	lossy := func(to keyspace.ShardID, f *shard.Feed, apply func()) error {
		fate := xxh3.HashSeed(shard.Encode(f), seed+uint64(to)+uint64(r.clock.UnixMilli())) % 40
		if fate != 0 {
			apply()
		}
		if fate <= 1 {
			return errLost
		}
		return nil
	}
	for phase := range 4 {
		r.carry = nil
		if phase%2 == 1 {
			r.carry = lossy
		}
		for range 12 {
			for range random.IntN(12) {
				input, at, k := random.IntN(len(inputs)), time0-random.Int64N(1+8000*random.Int64N(2)), random.IntN(24)
				if time0 += random.Int64N(250); inputs[input].Table && random.IntN(5) == 0 {
					r.write(input, at, fmt.Sprintf(`{"k":%d}`, k), "")
				} else {
					r.put(input, at, k, random.IntN(4), []any{1, 2, 7, 0.1, "null"}[random.IntN(5)])
				}
			}
			r.flush()
			for range 8 {
				id := random.IntN(len(r.feeders))
				r.clock = r.clock.Add(time.Duration(random.IntN(900)) * time.Millisecond)
				if random.IntN(30) == 0 {
					r.elect(keyspace.ShardID(id))
				}
				if random.IntN(100) == 0 {
					r.restart(keyspace.ShardID(id))
				}
				if r.courier != nil {
					r.stepAll(random.IntN(len(r.feeders[id])))
				} else if _, err := r.step(r.feeders[id][random.IntN(len(r.feeders[id]))]); err != nil && !errors.Is(err, errLost) {
					r.t.Fatal(err)
				}
			}
		}
		r.carry = nil
		if r.pass(5 * time.Second); r.check() == 0 && phase == 3 {
			r.t.Fatal("the last stage is empty")
		}
	}
}

// filled returns a region whose first input has had one record for each of 60 keys, and has fed them.
func filled(t *testing.T, file string, l limits) *region {
	r := newRegionOfRounds(t, 3, file, l)
	for k := range 60 {
		r.put(0, 1000, k, k%3, k)
	}
	r.pass(time.Minute)
	return r
}

// firstWindow is a first stage that keeps a later one from having sorted slots.
const firstWindow = `{sources: [{topic: a, ` + events + `, out_of_orderness: 0s, aggregates: {g: last(g), v: last(v)}}], having: "g != 3", window: {tumbling: 10s}}`

// filledWindow is filled for a later stage after firstWindow. That window has closed, and takes late records.
func filledWindow(t *testing.T, rest string, l limits) *region {
	r := filled(t, fileOf(firstWindow, rest), l)
	r.put(0, 10_000, 0, 3, 0)
	r.pass(time.Minute)
	return r
}

func TestAnUpdateOfATableCostsWhatChanged(t *testing.T) {
	r := filled(t, fileOf(table, sums), usualLimits)
	r.put(0, 2000, 7, 7%3, 100)
	if got, want := r.pass(time.Second), (traffic{feeds: 1, added: 1, subtracted: 1}); got != want {
		t.Errorf("it sends %+v, want %+v", got, want)
	}
	r.check()
}

func TestAMaximumOfAJoinThatOnlyGrowsIsNeverReplaced(t *testing.T) {
	r := filled(t, fileOf("{"+joining+"join: {}, window: {global: true}}", strings.Replace(top, "distinct", "max", 1)), usualLimits)
	for i := range 5 {
		r.put(1, 1000, 7, 0, i)
		if got := r.pass(2 * time.Second); got.added != 1 || got.replaced != 0 {
			t.Errorf("pair %d sends %+v", i, got)
		}
	}
	r.check()
}

func TestWhatCannotBeSubtractedIsReplacedKeyByKey(t *testing.T) {
	r := filledWindow(t, top, usualLimits)
	r.put(0, 2000, 59, 59%3, -1)
	if got, want := r.pass(time.Second), (traffic{feeds: 1, added: 1, replaced: 1}); got != want {
		t.Errorf("it sends %+v, want %+v", got, want)
	}
	r.check()
}

func TestNoReaderSeesAPartOfASlotThatIsReplaced(t *testing.T) {
	for _, rest := range []string{byKey, `sources: [{stage: in, key: {half: "div(k, 2)"}, aggregates: {most: max(v), n: count()}}]`} {
		r := filledWindow(t, rest, tiny)
		for k := range 60 {
			r.put(0, 2000, k, 0, -k-1)
		}
		r.flush()
		was, want := r.held(1), r.due(1)
		r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
			apply()
			held := r.held(1)
			for name := range was {
				if held[name] != was[name] && held[name] != want[name] {
					t.Errorf("%s: the slot %s is %q for a while", rest, name, held[name])
				}
			}
			return nil
		}
		for _, id := range keyspace.Shards(3) {
			r.restart(id)
		}
		if got := r.pass(time.Minute); got.replaced <= 9 {
			t.Errorf("%s: it is replaced in one piece: %+v", rest, got)
		}
		r.check()
	}
}

func TestASlotThatIsTooLargeForACommandGoesInPieces(t *testing.T) {
	l, largest := usualLimits, 0
	l.chunk = 50
	r := newRegion(t, 1, fileOf(firstWindow, `sources: [{stage: in, aggregates: {d: distinct(k)}}]`), l)
	r.carry = func(_ keyspace.ShardID, f *shard.Feed, apply func()) error {
		apply()
		largest = max(largest, sizeOf(f.Deltas))
		return nil
	}
	for k := range 600 {
		r.put(0, 1000, k, 0, 0)
	}
	r.put(0, 10_000, 0, 3, 0)
	if r.pass(time.Second); largest == 0 || largest > 2*oneRowShare*l.chunk {
		t.Errorf("a Feed has %d bytes", largest)
	}
	r.check()
}

func TestASessionLongerThanMaxSessionIsLeftOutAndNamed(t *testing.T) {
	r := newRegion(t, 1, fileOf("{"+summed+"{session: 1s}}", byKey+", max_session: 1s, emit: {from: owner, sinks: [{kafka: {topic: out}}]}"), usualLimits)
	for _, at := range []int64{1000, 1900, 2800, 9000} {
		r.put(0, at, 0, 0, 0)
	}
	r.pass(time.Second)
	if told := r.machines[0].LeftOut(r.id); len(r.held(1)) != 0 || len(told) != 1 || !strings.Contains(told[0].Latest, "max_session") {
		t.Errorf("the stage has %q, and left out is %+v", r.held(1), told)
	}
}

func TestAnIdleJobOnlyPollsAndEverMoreSeldom(t *testing.T) {
	r := filled(t, fileOf("{"+summed+"{tumbling: 1s}}", sums), usualLimits)
	if got, most := r.pass(10*time.Minute), 9*int(1+10*time.Minute/(lastPoll*linger)); got.asks == 0 || got.asks > most || got.feeds != 0 {
		t.Errorf("it sends %+v, want up to %d polls", got, most)
	}
}

func TestTheRowsOfAnOpenSliceAreFedAtOnce(t *testing.T) {
	r := filled(t, fileOf("{"+joining+"join: {between: [-1d, 1d]}}", sums+", window: {global: true, every: change}"), usualLimits)
	r.put(1, 2000, 7, 0, 5)
	if got := r.pass(time.Millisecond); got.added != 1 || r.check() != 1 {
		t.Errorf("of a pair it sends %+v", got)
	}
}

func TestAWindowIsFedAsSoonAsItClosesAndAGlobalOneAtItsInterval(t *testing.T) {
	r := filled(t, fileOf("{"+summed+"{tumbling: 1s}}", sums), usualLimits)
	r.put(0, 2000, 0, 0, 0)
	if r.pass(0); r.check() == 0 || r.generation(0).Result().Watermark != 2000 {
		t.Errorf("the watermark is %d", r.generation(0).Result().Watermark)
	}
	r = filled(t, fileOf("{"+summed+"{global: true, every: 10s}}", sums), usualLimits)
	for i, c := range []struct {
		passes time.Duration
		added  int
	}{{0, 1}, {9 * time.Second, 0}, {time.Second, 1}} {
		r.put(0, 2000, 0, 0, 1)
		if got := r.pass(c.passes); got.added != c.added {
			t.Errorf("update %d sends %+v", i, got)
		}
	}
}

func TestReplacingTakesAFifthOfTheTime(t *testing.T) {
	r := filledWindow(t, top, usualLimits)
	r.put(0, 2000, 59, 59%3, -1)
	r.flush()
	r.tick = 10 * time.Second // that long the replacing takes
	for _, feeders := range r.feeders {
		for feeders[0].in(feeders[0].c.Replica.State()).Outbox.Pending > 0 {
			_, err := r.step(feeders[0])
			r.must(err)
			r.tick, r.clock = 0, feeders[0].schedule.rested.Add(-40*time.Second)
		}
	}
	r.put(0, 3000, 59, 59%3, -2)
	if early, then := r.pass(39*time.Second), r.pass(time.Second); early.replaced != 0 || then.replaced != 1 {
		t.Errorf("it sends %+v, and then %+v", early, then)
	}
}

func TestTheLastViewIsThatBeforeTheFirstChange(t *testing.T) {
	r := filled(t, fileOf("{"+summed+"{global: true, every: 1m}}", sums), usualLimits)
	for _, id := range keyspace.Shards(3) {
		r.restart(id)
	}
	r.pass(time.Minute)
	for range 2 {
		r.put(0, 2000, 0, 0, 1)
		r.flush()
		r.put(0, 2000, 0, 0, 1)
		if got := r.pass(30 * time.Second); got.replaced != 0 {
			t.Errorf("it sends %+v", got)
		}
	}
	r.pass(time.Minute)
	r.check()
}

func TestAViewIsNotKeptWhileAShardIsDown(t *testing.T) {
	r := filled(t, fileOf(table, sums), usualLimits)
	r.carry = func(keyspace.ShardID, *shard.Feed, func()) error { return errLost }
	for k := range 60 {
		r.put(0, 2000, k, 0, -1)
	}
	r.flush()
	r.clock = r.clock.Add(time.Minute)
	if _, err := r.step(r.feeders[0][0]); err == nil || !strings.Contains(err.Error(), "did not accept a batch") {
		t.Errorf("it says %v", err)
	}
	const size = 32 << 10
	for i := range viewLife / size {
		r.put(0, 3000+int64(i), 0, 0, `"`+strings.Repeat("v", size)+`"`)
		r.flush()
	}
	r.carry = nil
	if got := r.pass(time.Minute); got.replaced == 0 {
		t.Errorf("it still has the view, and sends %+v", got)
	}
	r.check()
}

func TestAStageThatIsNotFedNamesTheShardThatItWaitsFor(t *testing.T) {
	r := newRegion(t, 3, fileOf(table, sums), usualLimits)
	silent := r.feeders[2]
	r.feeders[2] = nil
	r.pass(time.Second)
	describe := func(f *feeder) (all string) {
		for _, s := range f.Due() {
			all += fmt.Sprintf("%s %s: %s: %s\n", s.Kind, s.Subject, s.What, s.Cause)
		}
		return all
	}
	waits := "stage (last): the stage can't be read until every shard has fed it: it waits for shard 2\n"
	if got, own := describe(r.feeders[0][0]), describe(silent[0]); got != waits || own != waits+"stage (last): all rows: \n" {
		t.Errorf("due is\n%s\nand on that shard\n%s", got, own)
	}
	r.feeders[2] = silent
	if r.pass(time.Second); describe(silent[0]) != "" {
		t.Errorf("due is %s", describe(silent[0]))
	}
}

// BenchmarkUpdates follows a table with sums. An operation is one update, from the record to the second stage's slots.
func BenchmarkUpdates(b *testing.B) {
	const rows = 200_000
	r, random := newRegion(b, 1, fileOf(table, sums), usualLimits), rand.New(rand.NewPCG(1, 2))
	for k := range rows {
		r.put(0, 1000, k, k%100, k)
	}
	r.pass(time.Minute)
	for i := 1; b.Loop(); i++ {
		if r.put(0, int64(1000+i), random.IntN(rows), i%100, i); i%5000 == 0 {
			r.pass(time.Second)
		}
	}
}

func TestAnEdgeCountsEachVersionOfARowOnce(t *testing.T) {
	for _, rest := range []string{sums, top, byKey} {
		r := filled(t, fileOf(table, rest), usualLimits)
		r.put(0, 2000, 7, 0, 100)
		r.pass(time.Second)
		var passed uint64
		for _, m := range r.machines {
			rows, _ := m.State().Generations()[0].Passed(1)
			passed += rows
		}
		if passed != 61 {
			t.Errorf("%s: the edge has passed %d rows", rest, passed)
		}
	}
}

func TestCachedFramesFollowALateRecordAcrossLeaders(t *testing.T) {
	r := newRegion(t, 1, fileOf(framed("sum(v)"), byKey), usualLimits)
	add := func(seconds ...int) {
		for _, second := range seconds {
			r.put(0, 1000*int64(second), 0, 0, 1)
		}
		r.pass(time.Minute)
		r.check()
	}
	add(rand.Perm(100)...)
	add(100)
	add(101)
	if r.totals.used.Load() == 0 {
		t.Error("the frames are not kept from round to round")
	}
	r.elect(0)
	add(5)
	add(102)
}
