package feeding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// age raises every horizon as far as it may go, and deletes what it passes. It returns the horizon.
func (r *region) age() (horizon int64) {
	for _, id := range keyspace.Shards(len(r.machines)) {
		propose := func(c shard.Command, err error) error {
			r.must(err)
			_, err = r.machines[id].Propose(r.t.Context(), c)
			return err
		}
		r.view(id, 0, func(snap *shard.Snapshot, g *shard.StageView) (err error) {
			horizon, err = snap.Floor(g.Generation)
			return propose(&shard.Horizon{Generation: r.id, H: horizon}, err)
		})
		r.view(id, 0, func(snap *shard.Snapshot, g *shard.StageView) error {
			c, _, err := snap.NextExpire(g.Generation, crdt.Slot{Time: crdt.MinTime}, nil)
			return propose(c, err)
		})
	}
	return horizon
}

// hide hides what has expired by the partial watermark, and deletes nothing.
func (r *region) hide() {
	for _, id := range keyspace.Shards(len(r.machines)) {
		r.view(id, 0, func(_ *shard.Snapshot, g *shard.StageView) error {
			_, err := r.machines[id].Propose(r.t.Context(), &shard.Hide{Generation: r.id, UpTo: g.Plan.ExpiredAt(g.Generation.Partial, g.Points())})
			return err
		})
	}
}

// outcome returns the values of the job's rows, sorted, and the number of slots in all stages.
func (r *region) outcome() (list []string, slots int) {
	for _, id := range keyspace.Shards(len(r.machines)) {
		for stage := range r.job.Stages {
			r.view(id, stage, func(snap *shard.Snapshot, g *shard.StageView) error {
				r.must(snap.Cells(g, crdt.MinTime, crdt.MaxTime, func(crdt.Slot, []byte) (bool, error) {
					slots++
					return true, nil
				}))
				if !g.Spec.IsLast() {
					return nil
				}
				return snap.Rows(g, rows.Everything(), func(row *rows.Row) error {
					list = append(list, fmt.Sprintf("%s", lists.Map(row.Values, func(v crdt.Value) []byte { return v.AppendJSON(nil) })))
					return nil
				})
			})
		}
	}
	slices.Sort(list)
	return list, slots
}

func TestAJobWithATTLHoldsWhatItWouldIfOldEventsHadNeverCome(t *testing.T) {
	long.Test(t, "it plays many histories")
	const (
		pairs  = `select: {v: a.v, w: b.v}, sources: [{as: a, topic: a, IN}, {as: b, topic: b, IN`
		sums   = `sources: [{topic: a, IN, aggregates: {v: sum(v), w: distinct(g)}`
		ranked = `}}, window: {global: true}, sources: [{stage: s, key: [], aggregates: {n: count(), top: "topn(v, v, 3)", w: max(w)}}]`
		table  = `, table: true, envelope: upsert`
	)
	for name, body := range map[string]string{
		"aggregates":   `window: {global: true}, ` + sums + `}]`,
		"unique":       `window: {global: true}, ` + sums + `, unique: ts}]`,
		"a ranking":    `stages: {s: {window: {global: true}, ` + sums + `}]` + ranked,
		"windows":      `stages: {s: {window: {tumbling: 5s}, ` + sums + `}]` + ranked,
		"a full join":  `window: {global: true}, join: {type: full}, ` + pairs + `}]`,
		"a table":      `join: {type: left}, ` + pairs + table + `}]`,
		"a lookup":     `stages: {s: {join: {lookup: b}, ` + pairs + table + `}]` + ranked,
		"an interval":  `stages: {s: {join: {type: left, between: [-3s, 3s]}, ` + pairs + `}]` + ranked,
		"an anti join": `window: {global: true}, join: {type: anti, on: b.v > a.v}, ` + strings.Replace(pairs, "b.v", "a.g", 1) + `}]`,
		"frames":       `sources: [{topic: a, IN}], over: {values: {before: lag(v), total: sum(v)}}, select: {v: before, w: total}`,
		"a range":      `stages: {s: {sources: [{topic: a, IN}], over: {values: {s: {of: sum(v), range: [-3s, 0s]}}}, select: {v: s, w: s}` + ranked,
		"a graph": `stages: {s: {window: {global: true}, ` + sums + `}]}}, join: {type: inner}, select: {v: a.v, w: b.v},
  sources: [{as: a, stage: s, key: [k]}, {as: b, topic: b, IN}]`,
	} {
		t.Run(name, func(t *testing.T) {
			file := "{name: a, ttl: 24s, " + strings.ReplaceAll(body, "IN", "format: json, time: {field: ts, unit: ms}, key: [k]") + "}"
			play := func(after int64, each func(*region, int)) ([]string, int) {
				r, random := newRegion(t, 2, file, usualLimits), rand.New(rand.NewPCG(1, 2))
				sources := r.job.Sources()
				for i := range 150 {
					input, at, k, v := i%len(sources), int64(1e12+500*i), i/20+random.IntN(3), random.IntN(100)
					if at > after || sources[input].Table {
						r.put(input, at, k, v%7, v)
					} else {
						r.offsets[r.source(input)]++ // records keep their names
					}
					each(r, i)
				}
				r.pass(time.Minute)
				r.check()
				return r.outcome()
			}
			var horizon int64
			got, slots := play(crdt.MinTime, func(r *region, i int) {
				if i%10 == 9 {
					r.pass(2 * time.Second)
					horizon = r.age()
				}
				if i == 99 {
					r.elect(0)
				}
			})
			want, wantSlots := play(horizon, func(*region, int) {})
			if horizon < 1e12+40_000 || len(want) == 0 || !slices.Equal(got, want) || slots != wantSlots {
				t.Errorf("at the horizon %d, %d slots give\n%s\nwant %d, and\n%s", horizon, slots, got, wantSlots, want)
			}
			got, _ = play(crdt.MinTime, func(r *region, i int) {
				switch {
				case i == 79: // deletes what is hidden, and more
					r.age()
				case i%10 == 9:
					r.pass(2 * time.Second)
					r.hide()
				case i == 100:
					r.elect(0)
				}
			})
			if !slices.Equal(got, want) {
				t.Errorf("with hidden events the rows are\n%s\nwant\n%s", got, want)
			}
		})
	}
}

func TestARowThatComesAgainLooksAlikeToAuditsWhetherItsDeleteHadGoneOrNot(t *testing.T) {
	const file = `{name: a, retention: 1h, select: {v: v}, sources: [{topic: a, format: json, table: true, envelope: upsert, key: [k]}]}`
	play := func(expires bool) (audited []string, slots int) {
		r := newRegion(t, 1, file, usualLimits)
		for k := range 2 {
			r.put(0, 1000, k, 0, 1)
			r.write(0, 2000, fmt.Sprintf(`{"k":%d}`, k), "")
		}
		r.put(0, 3000, 2, 0, 1) // every log has passed the deletes, so they don't wait for the retention
		r.flush()
		if expires {
			r.age()
		}
		r.put(0, 4000, 0, 0, 2)
		r.flush()
		r.view(0, 0, func(snap *shard.Snapshot, g *shard.StageView) error {
			it, err := snap.Iter(g.Current("a"), crdt.MinTime, crdt.MaxTime)
			r.must(err)
			for c := rows.Trimmed(g.Plan, 2999, it); c.Next(); {
				audited = append(audited, fmt.Sprintf("%x %x", c.Slot().Key, c.Cell()))
			}
			return it.Close()
		})
		_, slots = r.outcome()
		return audited, slots
	}
	early, few := play(true)
	late, all := play(false)
	if len(early) != 2 || !slices.Equal(early, late) || few != 2 || all != 3 {
		t.Errorf("%d slots look like\n%s\nand %d like\n%s", few, early, all, late)
	}
}

func TestADeleteThatCameWithASweepIsFedAlthoughItHasGone(t *testing.T) {
	const file = `{name: a, retention: 1s, join: {type: left}, select: {v: a.v, w: b.v}, sources: [
  {as: a, topic: a, format: json, table: true, envelope: upsert, key: [k]},
  {as: b, topic: b, format: json, table: true, envelope: rows, key: {k: key.k}}]}`
	r := newRegion(t, 1, file, usualLimits)
	r.put(0, 1000, 1, 0, 1)
	r.pass(time.Minute)
	r.write(0, 2000, `{"k":1}`, "")
	r.put(0, 1e6, 2, 0, 2)
	r.write(1, 1e6, "9", sentRow{9, 1, 0, 1, 2}.json(`"complete":true,"key":{"k":9},"v":9`))
	r.write(1, 1e6, "{}", sentRow{0, 9, 0, 1, 1}.json(`"retracted":true,"sweep":"2026-03-01T00:00:00Z"`))
	r.flush()
	horizon := r.age()
	r.pass(time.Minute)
	if got, _ := r.outcome(); horizon < 2000 || !slices.Equal(got, []string{"[2 null]"}) {
		t.Errorf("at the horizon %d the rows are %s", horizon, got)
	}
}

// Such events are read only for the frames of later ones.
func TestAJobWithATTLHasNoRowsFromBeforeItWasApplied(t *testing.T) {
	const file = `{name: a, ttl: 1h, start: latest, window: {global: true}, sources: [{stage: s, key: [], aggregates: {n: count(), v: sum(v)}}],
  stages: {s: {sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: [k]}],
    over: {values: {s: {of: sum(v), range: [-3s, 0s]}}}, select: {v: s}}}}`
	const start = 1e12
	r := newRegion(t, 1, file, usualLimits)
	l := catalog.PlainLineage("a", r.id)
	l.Generations[0].Start = start
	r.apply(0, &catalog.TellLineages{At: r.id, Lineages: []catalog.Lineage{l}})
	r.put(0, start-1500, 1, 0, 1)
	r.put(0, start+500, 1, 0, 10)
	r.put(0, start+600_000, 2, 0, 100)
	r.pass(time.Minute)
	if got, _ := r.outcome(); !slices.Equal(got, []string{"[2 111]"}) {
		t.Errorf("the rows are %s", got)
	}
}

// putElsewhere writes the first rows of another partition of a table, in a region of one shard.
func (r *region) putElsewhere(input int, time int64, keys int) {
	s := r.source(input)
	s.Partition = 1
	r.apply(0, &shard.AddSources{Generation: r.id, Origin: "a", Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
	_, err := r.worker.Add(s, decode.Layout{}, []crdt.Point{crdt.FirstPoint(s, 0)})
	r.must(err)
	reader, err := r.worker.Reader(s)
	r.must(err)
	for k := range keys {
		row := fmt.Appendf(nil, `{"k":%d,"v":1}`, k)
		_, err = reader.Read(&log.Record{Offset: int64(k), Timestamp: time, Key: row, Value: row})
		r.must(err)
	}
}

func TestARecalledDeleteReachesLaterStages(t *testing.T) {
	const sum = `}}, sources: [{stage: s, key: [], aggregates: {n: count()}}]`
	for name, body := range map[string]string{
		"a table": `stages: {s: {select: {v: v}, sources: [{topic: a, IN}]` + sum,
		"a join":  `stages: {s: {join: {type: left}, select: {v: a.v}, sources: [{as: a, topic: a, IN}, {as: b, topic: b, IN}]` + sum,
		"a graph": `stages: {t: {select: {v: v}, sources: [{topic: a, IN}]},
  s: {join: {type: left}, select: {v: a.v}, sources: [{as: a, stage: t, key: [k]}, {as: b, topic: b, IN}]` + sum,
	} {
		file := "{name: a, retention: 1s, " + strings.ReplaceAll(body, "IN", "format: json, table: true, envelope: upsert, key: [k]") + "}"
		dropped, kept := newRegion(t, 1, file, usualLimits), newRegion(t, 1, file, usualLimits)
		for _, r := range []*region{dropped, kept} {
			for k := range 7 {
				r.write(0, 2000, fmt.Sprintf(`{"k":%d}`, k), "")
			}
			for input := range r.job.Sources() {
				r.put(input, 1e6, 99, 0, 1)
			}
			r.flush()
		}
		kept.apply(0, &shard.Horizon{Generation: kept.id, H: dropped.age()})
		kept.putElsewhere(0, 1000, 9)
		kept.pass(time.Minute)
		recall := func(wantCode shard.Code, wantRow string) {
			t.Helper()
			kept.view(0, 0, func(snap *shard.Snapshot, g *shard.StageView) error {
				for from := []byte{}; from != nil; {
					c, next, err := snap.Winners(g.Generation, from, nil, 3)
					kept.must(err)
					if res, err := dropped.machines[0].Propose(t.Context(), c); err != nil || (len(c.Winners) > 0 && res.Code != wantCode) {
						t.Errorf("%s: %+v, %v; want %v", name, res, err, wantCode)
					}
					from = next
				}
				return nil
			})
			dropped.pass(time.Minute)
			if got, _ := dropped.outcome(); !slices.Equal(got, []string{wantRow}) {
				t.Errorf("%s: the rows are %s, want %s", name, got, wantRow)
			}
		}
		dropped.putElsewhere(0, 1000, 9)
		recall(shard.Refused, "[10]") // the shard gets these records only afterwards
		recall(shard.Applied, "[3]")
		dropped.age()
		recall(shard.Duplicate, "[3]")
		dropped.check()
	}
}
