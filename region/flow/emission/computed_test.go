package emission

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/batcher"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// Jobs whose last select is not stored. All their sources read one topic, and take the records that name their side.
const (
	sided = `topic: events, format: json, time: {field: ts, unit: ms}, out_of_orderness: 0s, key: [k], columns: {k: int, v: int, side: int}`
	sides = `select: {n: "coalesce(a.v, 0) * 100 + coalesce(b.v, 0)"}, sources: [{as: a, ` + sided + `, where: "side == 0"}, {as: b, ` + sided

	globalJoin   = sides + `, where: "side == 1"}], join: {type: full, on: "a.v != b.v"}, window: {global: true}`
	intervalJoin = sides + `, where: "side == 1"}], join: {type: full, between: [-5ms, 15ms], every: 10ms}, allowed_lateness: 100ms`
	lookupJoin   = sides + `, table: true, envelope: upsert}], join: {lookup: b, on: "b.v != 2"}, allowed_lateness: 1h`
	ranking      = `stages: {top: {sources: [{` + sided + `, where: "side < 2", aggregates: {v: "topn(v, ts, 3)"}}], window: {global: true}}},
		sources: [{stage: top, explode: v, where: "v != 2"}], select: {n: v}`
)

func computedFile(body string) string {
	return "{name: counts, retention: forever, " + body + ", emit: {from: owner, sinks: [{kafka: {topic: out}}], unreachable: {partial: 1ms}}}"
}

// sourcesOf returns a job's sources in a region, at their first points.
func sourcesOf(j *plan.Plan, region crdt.RegionID) []crdt.SourcePoint {
	return lists.Map(j.Sources(), func(in plan.Input) crdt.SourcePoint {
		s := crdt.Source{Input: uint16(in.Index), Region: region, Topic: in.Topic}
		return crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, 0)}
	})
}

// newWorker returns what makes the Advance for the next record of a region's topic.
func newWorker(t *testing.T, id crdt.GenerationID, j *plan.Plan, region crdt.RegionID) func(time int64, side, k, v int) *shard.Advance {
	return newRepeatingWorker(t, id, j, region, 1)
}

// newRepeatingWorker is newWorker for Advances that have their record so many times.
func newRepeatingWorker(t *testing.T, id crdt.GenerationID, j *plan.Plan, region crdt.RegionID, times int) func(time int64, side, k, v int) *shard.Advance {
	feed, offset := batcher.New(j, id, region, 1), int64(-1)
	for _, s := range sourcesOf(j, region) {
		if _, err := feed.Add(s.Source, decode.Layout{}, []crdt.Point{s.Point}); err != nil {
			t.Fatal(err)
		}
	}
	return func(time int64, side, k, v int) *shard.Advance {
		value := fmt.Appendf(nil, `{"ts":%d,"side":%d,"k":%d,"v":%d}`, time, side, k, v)
		for _, s := range sourcesOf(j, region) {
			reader, err := feed.Reader(s.Source)
			for i := 1; i <= times && err == nil; i++ {
				_, err = reader.Read(&log.Record{Offset: offset + int64(i), Timestamp: log.NoTimestamp, Value: value})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		offset += int64(times)
		return &shard.Advance{Advance: *feed.Flush(0)}
	}
}

// writeSides is write for those jobs. A lookup has windows of a second, so its time runs faster, and its times are often equal.
func (w *simWorld) writeSides(region crdt.RegionID) {
	workers := lists.Map(w.versions, func(v *simVersion) func(int64, int, int, int) *shard.Advance {
		return newWorker(w.t, v.id, v.job, region)
	})
	now := int64(0)
	for i := range simRecords {
		now += w.rng.Int64N(8)
		time, side, k, value := now, w.rng.IntN(2), w.rng.IntN(7), 1+w.rng.IntN(3)
		if w.rng.IntN(3) == 0 {
			time = max(0, now-w.rng.Int64N(40))
		}
		if i == simRecords-1 {
			time, side = 1000, 2
		}
		if w.versions[0].job.First().Needs().Versions {
			time, k = time/20*1000, k%3
		}
		for n, v := range w.versions {
			v.logs[region] = append(v.logs[region], workers[n](time, []int{side, side, side, 2}[w.rng.IntN(4)], k, value))
		}
	}
}

// forget makes the replica lose its views, as a restart does.
func (m *machine) forget() {
	m.copies++
	dir := fmt.Sprint("copy", m.copies)
	_, err := m.Checkpoint(dir)
	if err = errors.Join(err, m.Restore(dir)); err != nil {
		m.t.Fatal(err)
	}
}

// values returns what a bench's sink gets next, without windows and keys.
func (b *stagedBench) values() string {
	return strings.Join(lists.Map(b.send(), func(row string) string { return row[strings.LastIndex(row, " ")+1:] }), " ")
}

func TestASinkOfAJoinGetsEachChangeOnceThroughRestartsAndFailedTries(t *testing.T) {
	b := newStagedBench(t, computedFile(globalJoin))
	next := newWorker(t, b.id, b.j, "a")
	b.must(next(1, 0, 7, 1))
	got := []string{b.values()}

	b.must(next(2, 1, 7, 2))
	b.forget()
	got = append(got, b.values())

	b.must(next(3, 0, 8, 3))
	b.fail = errors.New("the sink is down")
	got = append(got, b.values())
	b.must(next(4, 1, 8, 4)) // readers may have seen the row that this takes away
	b.forget()
	b.fail = nil
	got = append(got, b.values())
	if want := []string{"100", "gone 102", "300", "300 gone 304"}; !slices.Equal(got, want) {
		t.Errorf("the sink gets %q, want %q", got, want)
	}
}

func TestASinkOfARankingGetsThePlacesThatChangedAndAllOfTheirKeyAfterARestart(t *testing.T) {
	b := newStagedBench(t, computedFile(ranking))
	next := newWorker(t, b.id, b.j, "a")
	b.must(next(50, 0, 7, 5))
	b.must(next(50, 0, 8, 6))
	got := []string{b.values()}
	b.must(next(40, 0, 7, 4))
	got = append(got, b.values())
	b.must(next(45, 0, 7, 2))
	b.forget()
	got = append(got, b.values())
	if want := []string{"5 6", "4", "5 gone 4"}; !slices.Equal(got, want) {
		t.Errorf("the sink gets %q, want %q", got, want)
	}
}
