package upkeep

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// wantTimes settles with floors that follow the watermark.
func (b *bench) wantTimes(when string, watermark, horizon int64) {
	b.t.Helper()
	b.settle()
	b.floor = b.generation().HorizonAt(b.generation().Watermark)
	for i := range b.peers {
		b.peers[i].Told[b.job.ID].Floor = b.floor
	}
	b.pass(horizonEvery, 0, 1)
	b.settle()
	if g := b.generation(); g.Watermark != watermark || g.Horizon != horizon {
		b.t.Errorf("%s the watermark is %d and the horizon %d, want %d and %d", when, g.Watermark, g.Horizon, watermark, horizon)
	}
}

func TestOnlyEventsAdvanceRetention(t *testing.T) {
	b := newBench(t, "retention: 1s")
	for region, n := range map[string]int64{"a": 30, "b": 900, "c": 40} {
		b.apply(b.job.Step(peertest.Source(region, 0), "x", 0, n, "k"))
	}
	b.wantTimes("while all sources are active", 3000, 2000)

	b.flag(30)
	b.tell(0, 900, true)
	b.tell(1, 40, true)
	b.wantTimes("in a pause", 90_000, 2000)

	b.apply(b.job.Step(peertest.Source("a", 0), "x", 30, 70, "k"))
	b.wantTimes("after events that pass an idle source", 90_000, 6000)
}

func TestATableFromTheFutureMovesNeitherWatermarkNorRetention(t *testing.T) {
	const file = `{name: lookup, retention: 1s, join: {lookup: t}, select: {n: t.n}, sources: [{as: e, topic: events, format: json, time: ts, key: [k]},
		{as: t, topic: table, format: json, table: true, envelope: upsert, key: [k]}]}`
	b := newBench(t)
	b.job = peertest.NewJob(t, 2, []byte(file))
	b.job.Add.Pinned = migratetest.PinsAt(format.Newest)
	b.apply(b.job.Add, b.job.Sources("b", 0), b.job.Sources("c", 0))
	for i := range b.peers {
		b.peers[i].Told[b.job.ID] = &peer.Summary{Floor: crdt.MinTime}
	}
	events := peertest.Source("a", 0)
	table := crdt.Source{Input: 1, Region: "a", Topic: "table"}
	future := peertest.Point(table, "x", 900)
	b.apply(&shard.AddSources{Generation: b.job.ID, Origin: "a",
		Sources: []crdt.SourcePoint{{Source: events, Point: peertest.Point(events, "x", 30)}, {Source: table, Point: future}}})
	b.apply(&shard.Idle{Generation: b.job.ID, Idle: true, Sources: []shard.SourceMark{{Source: table, Mark: future.Mark()}}})
	b.flag(30)
	b.wantTimes("in a pause", 4000, 2000)

	b.apply(&shard.Idle{Generation: b.job.ID, Idle: true, Sources: []shard.SourceMark{{Source: table, Mark: future.Mark()}}})
	if again := b.settle(); len(again) > 0 {
		t.Errorf("the leader goes on with %T", again[0])
	}
}
