package peer_test

import (
	"context"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// Two regions have worked one source at the same time, in pieces that fit nowhere: the log says that one's point lies on the
// other's way, and its state is taken.
func TestRegionsThatWorkedOneSourceAgreeAgain(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	asked := make(chan crdt.Mark, 64)
	prove := func(_ context.Context, _ crdt.GenerationID, s crdt.Source, from, to crdt.Mark) (bool, error) {
		select {
		case asked <- from:
		default:
		}
		return from == peertest.Point(s, "x", from.Offset).Mark() && to == peertest.Point(s, "x", to.Offset).Mark(), nil
	}
	w := peertest.New(t, peertest.Options{Prove: prove}, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File())
	a, b, source := w.Region("a"), w.Region("b"), peertest.Source("a", 0)
	w.Between("a", "b", (*peertest.Proxy).Cut)
	for _, r := range []*peertest.Region{a, b} {
		r.Must(j.Add, j.Sources("a", 1), j.Sources("b", 1), j.Step(source, "x", 0, 2, "k"))
	}
	a.Must(j.Step(source, "x", 2, 7, "k"), j.Step(source, "x", 7, 30, "k"))
	b.Must(j.Step(source, "x", 2, 9, "k"))
	if ahead := b.Shard.Ahead(j.ID, true); len(ahead) > 0 {
		t.Errorf("of a region that is cut off: %v", ahead)
	}
	if ahead := b.Shard.Ahead(j.ID, false); len(ahead) != 2 {
		t.Errorf("before a region was heard %v may be ahead, want all", ahead)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Await("both to hold the same", func() bool { return a.Dump(j) == b.Dump(j) })
	if from := <-asked; from.Offset != 7 {
		t.Errorf("the log was read from %d on", from.Offset)
	}
	b.Must(j.Step(source, "x", 30, 31, "k"))
	w.Await("what another region took of its source", func() bool { return a.Dump(j) == b.Dump(j) })
}

// A region has been away for so long that the other has forgotten its point in the clock, and Kafka has deleted those ticks.
func TestAStateIsTakenWithoutAProofOfTicks(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	gone := func(context.Context, crdt.GenerationID, crdt.Source, crdt.Mark, crdt.Mark) (bool, error) {
		return false, log.ErrRecordsGone
	}
	w := peertest.New(t, peertest.Options{Prove: gone}, "a", "b")
	file := []byte(`{name: count, sources: [{clock: true}], select: {time: time}}`)
	j := peertest.NewJob(t, 1, file)
	p, err := job.LoadJob("count", file)
	if err != nil {
		t.Fatal(err)
	}
	j.Add.Pinned = job.PinsOf(p)
	a, b, ticks := w.Region("a"), w.Region("b"), crdt.Source{Region: "a", Topic: plan.ClockTopic}
	step := func(from, to int64) *shard.Advance {
		read := crdt.Range{Source: ticks, From: peertest.Point(ticks, "x", from).Mark(), To: peertest.Point(ticks, "x", to)}
		return &shard.Advance{Advance: crdt.Advance{Generation: j.ID, Origin: "a", Ranges: []crdt.Range{read}}}
	}
	w.Between("a", "b", (*peertest.Proxy).Cut)
	for _, r := range []*peertest.Region{a, b} {
		r.Must(j.Add, &shard.AddSources{Generation: j.ID, Origin: "a", Sources: []crdt.SourcePoint{{Source: ticks, Point: crdt.FirstPoint(ticks, 0)}}})
	}
	a.Must(step(0, 7), step(7, 30))
	b.Must(step(0, 9))
	w.Between("a", "b", (*peertest.Proxy).Heal)
	w.Await("b to have the latest tick", func() bool { return b.Offset(j, ticks) == 30 })
}
