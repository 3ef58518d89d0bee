package upkeep

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

func TestAPausedGenerationTakesTheTimeOfARegionWhoseRecordsItHas(t *testing.T) {
	b := newBench(t)
	expect := func(when string, want int64) {
		t.Helper()
		b.settle()
		if got := b.generation().Watermark; got != want {
			t.Errorf("%s the watermark is %d, want %d", when, got, want)
		}
	}
	source := peertest.Source("b", 0)
	b.apply(b.job.Step(source, "x", 0, 10, "k"))
	b.tell(0, 10, false)
	b.peers[0].Told[b.job.ID].Watermark = 1000
	b.peers[1].Told[b.job.ID].Watermark = crdt.MinTime
	expect("while it runs", crdt.MinTime)

	l := catalog.PlainLineage(b.job.Add.Name, b.job.ID)
	l.SetRate(nil, 0)
	b.apply(&catalog.TellLineages{At: l.At, Lineages: []catalog.Lineage{l}})
	b.tell(0, 20, false)
	expect("while it lacks records", crdt.MinTime)
	b.apply(b.job.Step(source, "x", 10, 20, "k"))
	expect("with all records", 1000)
}
