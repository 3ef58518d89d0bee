package upkeep

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

const stagedFile = `{name: staged, retention: 0s, emit: {from: owner, sinks: [{kafka: {topic: out}}]}, sources: [{stage: a, key: [n], aggregates: {m: count()}}],
stages: {a: {window: {tumbling: 1s}, sources: [{topic: events, format: json, time: ts, key: [k], aggregates: {n: count()}}]}}}`

func TestALastStageThatAnotherRegionSendsKeepsWhatItsPresentOwnerHasNotSent(t *testing.T) {
	b := newBench(t)
	j := peertest.NewJob(t, 2, []byte(stagedFile))
	parsed, err := job.LoadJob("staged", j.Add.File)
	if err != nil {
		t.Fatal(err)
	}
	j.Add.Pinned = job.PinsOf(parsed)
	epoch := election.EpochOf(3, 2)
	b.apply(j.Add, &ownedlog.Change{Command: election.Command{Kind: election.Promise, Epoch: epoch}},
		&shard.Feed{Generation: j.ID, Edge: 1, Cursor: shard.FeedCursor{Index: 1, To: 9000}, Watermark: 9000, Settled: crdt.MinTime, Horizon: crdt.MinTime})
	wantFloor := func(want int64) {
		t.Helper()
		b.pass(horizonEvery, 0, 1)
		b.settle()
		b.index++
		if got := b.machine.Apply(b.index, shard.Encode(&shard.Feed{Generation: j.ID, Edge: 1})).(shard.Result).Floor; got != want {
			t.Errorf("the stage allows a horizon of %d, want %d", got, want)
		}
	}
	wantFloor(crdt.MinTime)
	b.peers[1].Told[j.ID] = &peer.Summary{Floor: crdt.MinTime, Sent: 8000, Yielded: uint64(election.EpochOf(2, 3))}
	wantFloor(crdt.MinTime)
	b.peers[0].Told[j.ID] = &peer.Summary{Floor: crdt.MinTime, Sent: 4000, Yielded: uint64(epoch)}
	wantFloor(4000)
}
