package feeding

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
)

func textOfRow(row *rows.Row) string {
	return fmt.Sprintf("%d %d %s %s %v", row.Start, row.End, crdt.ListOf(row.KeyValues...).AppendJSON(nil), crdt.ListOf(row.Values...).AppendJSON(nil), row.Complete)
}

// result returns the job's rows on a shard in their order, and demands that their keys find them there.
func (r *region) result(id keyspace.ShardID) (list []string) {
	r.view(id, 1, func(snap *shard.Snapshot, g *shard.StageView) error {
		return snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
			var found []string
			err := snap.RowsOf(g, row.Key, rows.Span{From: row.End - 1, To: row.End}, func(row *rows.Row) error {
				found = append(found, textOfRow(row))
				return nil
			})
			list = append(list, textOfRow(row))
			if !slices.Equal(found, list[len(list)-1:]) || keyspace.ShardOf(g.Spec.Keys().HomeOf(row.Key), len(r.machines)) != id {
				r.t.Errorf("the key of %s finds %q, or another shard than %d", textOfRow(row), found, id)
			}
			return err
		})
	})
	return list
}

// watcher has what a Tap has told.
type watcher struct {
	tap       *shard.Tap
	watermark int64
	rows      map[string]string
}

func (w *watcher) look(r *region) {
	news, err := w.tap.Look()
	r.must(err)
	defer news.Close()
	g := news.Generation(r.id).Result()
	r.must(news.Changed(g, w.watermark, func(row *rows.Row) error {
		name := fmt.Sprint(row.End, row.Key)
		if was, known := w.rows[name]; was == textOfRow(row) || (row.Hidden && !known) {
			return fmt.Errorf("%s is no news", textOfRow(row))
		}
		w.rows[name] = textOfRow(row)
		if row.Hidden {
			delete(w.rows, name)
		}
		return nil
	}))
	w.watermark = g.Watermark
}

func TestAWatcherOfASelectThatIsNotStoredHasItsRows(t *testing.T) {
	last := func(join string) string { return "{name: a, retention: forever, " + join[1:] }
	for seed, file := range []string{
		last(joinOf(events, events, `join: {type: full, on: "a.g != b.g"}, window: {global: true}`)),
		last(joinOf(events, events, "join: {type: left}, window: {tumbling: 2s}, allowed_lateness: 1h")),
		last(joinOf(events, events, "join: {type: full, between: [-2s, 3s]}, allowed_lateness: 1h")),
		last(joinOf(events, upserts, `join: {lookup: b, on: "a.g != b.g"}, allowed_lateness: 1h`)),
		fileOf(ranked, `sources: [{stage: in, explode: v, where: "v != 7", key: [k]}], select: {place: $rank, v: "row(v, g)"}`),
	} {
		computed := newRegion(t, 1, file, usualLimits)
		w := watcher{watermark: crdt.MinTime, rows: map[string]string{}}
		computed.view(0, 0, func(snap *shard.Snapshot, _ *shard.StageView) error {
			w.tap = snap.Tap(computed.id)
			return nil
		})
		random := rand.New(rand.NewPCG(uint64(seed), 2))
		for i := range int64(60) {
			input, at, k, g, v := random.IntN(len(computed.job.Sources())), 10_000+200*i-random.Int64N(6000), random.IntN(5), random.IntN(4), random.IntN(9)
			computed.put(input, at, k, g, v)
			computed.flush()
			if random.IntN(3) == 0 {
				w.look(computed)
			}
		}
		w.look(computed)
		want := computed.result(0)
		if len(want) == 0 || len(computed.feeders[0]) > 0 {
			t.Errorf("%s has %d rows, and %d feeders", file, len(want), len(computed.feeders[0]))
		}
		if slices.Sort(want); !slices.Equal(slices.Sorted(maps.Values(w.rows)), want) {
			t.Errorf("%s: a watcher has\n%q, want\n%q", file, w.rows, want)
		}
	}
}

func TestThePlacesOfARankingWithoutAKeyLieOnTheShardThatTheirNamesTell(t *testing.T) {
	first := `{sources: [{topic: a, ` + events + `, columns: {k: int, v: int}, aggregates: {v: "topn(v, ts, 3)"}}], window: {global: true}}`
	r, n := filled(t, fileOf(first, exploded), usualLimits), 0
	for _, id := range keyspace.Shards(3) {
		list := r.result(id)
		if n += len(list); !slices.IsSorted(list) {
			t.Errorf("shard %d has %q", id, list)
		}
	}
	if n != 59 || len(r.held(1)) > 0 {
		t.Errorf("it has %d rows, and stores %d", n, len(r.held(1)))
	}
}

func TestAJoinThatIsNotStoredHasTheFloorOfOneThatIsAndWaitsForItsSink(t *testing.T) {
	floor := func(emit, sources string) (floor int64) {
		r := newRegion(t, 1, "{name: a, retention: 10s, "+emit+sources+"join: {between: [0s, 2s]}}", usualLimits)
		r.put(0, 100_000, 1, 0, 0)
		r.put(1, 100_000, 1, 0, 0)
		r.pass(time.Minute)
		r.view(0, 0, func(snap *shard.Snapshot, g *shard.StageView) (err error) {
			floor, err = snap.Floor(g.Generation)
			return err
		})
		return floor
	}
	if got, want := floor("", joining), floor("", joiningStored); got != want || got <= 0 {
		t.Errorf("the floor is %d, want %d", got, want)
	}
	if got := floor("emit: {from: owner, sinks: [{kafka: {topic: out}}]}, ", joining); got != crdt.MinTime {
		t.Errorf("before anything is sent the floor is %d", got)
	}
}
