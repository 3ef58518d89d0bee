package upkeep

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// setRate tells the shard of the job's rate, as of an entry of the catalog.
func (b *bench) setRate(position uint64, rate int64) {
	l := catalog.PlainLineage("count", b.job.ID)
	l.At, l.Generations[0].Rate = catalog.GenerationOf(1<<16|1, position), rate
	b.apply(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
}

// Records come to all logs during a pause. The first source that is read again must not close windows over the others.
func TestAPauseWithIdlePartitionsClosesNoWindowOverUnreadOnes(t *testing.T) {
	b := newBench(t)
	for i := range b.peers {
		b.peers[i].Told[b.job.ID].Watermark = crdt.MinTime
	}
	b.flag(0)
	b.tell(0, 0, true)
	b.tell(1, 0, true)
	b.settle()
	b.setRate(2, 0)
	b.settle() // the others have not heard of the pause, and still say that they are idle
	b.tell(0, 0, false)
	b.tell(1, 0, false)
	b.setRate(3, catalog.Unlimited)
	b.apply(b.job.Step(peertest.Source("b", 0), "x", 0, 30, "k"), b.job.Step(peertest.Source("c", 0), "x", 0, 30, "k"))
	b.settle()
	if got := b.generation().Watermark; got != crdt.MinTime {
		t.Fatalf("the watermark is %d, and a source is unread", got)
	}
	b.apply(b.job.Step(peertest.Source("a", 0), "x", 0, 20, "k"))
	if got := b.generation().Watermark; got != 2000 {
		t.Errorf("the watermark is %d when all are read", got)
	}
}
