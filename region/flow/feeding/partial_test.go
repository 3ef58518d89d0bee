package feeding

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
)

func TestStagesGoOnWithoutASourceWhileTheirSinksWait(t *testing.T) {
	const sink = ", emit: {from: owner, sinks: [{kafka: {topic: out}}]}"
	tumbling, global := "{"+summed+"{tumbling: 2s}}", ", window: {global: true}"
	for name, file := range map[string]string{
		"windows": fileOf(tumbling, sums+sink),
		"global":  fileOf(tumbling, sums+global+sink),
		"global, beside rows that wait for their own time": fileOf(tumbling+`, mid: {sources: [{topic: a, `+events+`, aggregates: {v: first(v)}}], window: {global: true}}`,
			`sources: [{as: a, stage: in, key: [k]}, {as: b, stage: mid, key: [k]}], join: {type: inner}, select: {v: a.v + b.v}`+global+
				", emit: {from: owner, sinks: [{kafka: {topic: out, early: false}}]}"),
		"global twice": fileOf(tumbling+", mid: {"+sums+global+"}", "sources: [{stage: mid, aggregates: {n: count()}}]"+sink),
	} {
		t.Run(name, func(t *testing.T) {
			r := newRegion(t, 2, file, tiny)
			silent := r.source(0)
			silent.Partition = 1
			first := crdt.FirstPoint(silent, 0)
			tell := func(c shard.Command) {
				r.apply(0, c)
				r.apply(1, c)
			}
			// sendable counts the shards whose sinks could take rows now.
			sendable := func() int {
				return lists.Count(keyspace.Shards(2), func(id keyspace.ShardID) bool {
					g := r.generation(id).For("kafka")
					return g.Fed() && (g.Spec.Window.Kind == keyspace.Global || g.Partial >= 2000)
				})
			}
			tell(&shard.AddSources{Generation: r.id, Origin: "a", Sources: []crdt.SourcePoint{{Source: silent, Point: first}}})
			for input := range r.job.Sources() {
				r.put(input, 1000, 1, 1, 5)
				r.put(input, 60_000, 1, 1, 5)
			}
			r.pass(time.Hour) // polls are far apart by then

			tell(&shard.Absent{Generation: r.id, Absence: shard.Absence{Sources: []crdt.Source{silent}}})
			r.pass(3 * time.Second)
			if slots := len(r.held(r.generation(0).Stages() - 1)); slots == 0 || sendable() > 0 {
				t.Fatalf("without the source the last stage has %d slots, and %d shards would send", slots, sendable())
			}
			tell(&shard.Idle{Generation: r.id, Idle: true, Sources: []shard.SourceMark{{Source: silent, Mark: first.Mark()}}})
			r.pass(3 * time.Second)
			if sendable() != 2 {
				t.Errorf("with complete windows %d shards would send", sendable())
			}
		})
	}
}
