package emission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// newRuleBench has two generations that append to one topic. The second one's body has another condition in the place of n > 0.
func newRuleBench(t *testing.T, body, changed string) *cutoverBench {
	file := fmt.Sprintf("{name: counts, retention: forever, %s, emit: {from: every-region, sinks: [{kafka: {topic: out, %s}}]}}", body, onceSink)
	b := newSwitchBench(t, file, strings.Replace(file, "n > 0", changed, 1))
	for _, s := range []*cutoverSide{b.from, b.to} {
		b.id = s.id
		b.setIdle("b")
	}
	return b
}

// pay lets some generations read a record, and then both send.
func (b *cutoverBench) pay(time int64, k, v int, sides ...*cutoverSide) {
	for _, s := range sides {
		b.must(s.worker(time, 0, k, v))
	}
	b.work(b.to, b.from)
}

// pass moves the watermark of both generations.
func (b *cutoverBench) pass(watermark int64) {
	for _, s := range []*cutoverSide{b.from, b.to} {
		b.must(s.worker(watermark+20, 2, 0, 0))
	}
	b.work(b.to, b.from)
}

func (b *cutoverBench) repairBoth() {
	for _, s := range []*cutoverSide{b.from, b.to} {
		b.restart(s)
		b.must(&outbox.Repair{Generation: s.id, Epoch: b.State().Epoch(), Step: outbox.RepairAsk, Causes: outbox.Requested})
	}
	b.work(b.to, b.from)
}

func TestARowThatMovesAcrossASwitchIsAppendedOnce(t *testing.T) {
	b := newRuleBench(t, firstsByTime, "n > 10")
	b.pass(1000)
	b.switchTo(b.v2, b.v1.job.Last().Window.NextEnd(2000))
	const later = 600_000
	b.pay(later, 7, 11, b.from, b.to)
	b.pay(later, 8, 2, b.from, b.to) // only the replaced query reports it
	b.pass(2 * later)
	b.want(11)

	b.pay(500, 7, 11, b.from, b.to)
	b.pay(500, 8, 2, b.from, b.to)
	b.want(11, 2)

	b.pay(3*later, 9, 12, b.from, b.to) // after the topic was read
	b.pass(4 * later)
	b.pay(500, 9, 12, b.from)
	b.want(11, 2, 12)
	b.repairBoth()
	b.want(11, 2, 12)
}

func TestLateRowsFromBeforeASwitchShareOneReadOfTheTopic(t *testing.T) {
	b := newRuleBench(t, firstsByTime, "n > 10")
	b.pass(1000)
	b.switchTo(b.v2, b.v1.job.Last().Window.NextEnd(2000))
	const later = 600_000
	b.pass(later)
	b.pay(500, 7, 2, b.from, b.to)
	reads := b.topic.reads
	for i := range 2 {
		b.pay(int64(2+2*i)*later, 20+i, 11+i, b.from, b.to)
		b.pass(int64(3+2*i) * later)
		b.pay(500, 8+i, 3+i, b.from, b.to)
	}
	b.want(2, 11, 3, 12, 4)
	if reads == 0 || b.topic.reads != reads {
		t.Errorf("the first late row took %d reads, and the next ones %d", reads, b.topic.reads-reads)
	}
}

const globalFirsts = `sources: [{` + disordered + `, where: "side < 2", aggregates: {n: first(v)}}], having: "n > 0", window: {global: true, every: change}`

func TestALateRowIsAppendedOnceWhileTheReplacedGenerationYields(t *testing.T) {
	b := newRuleBench(t, globalFirsts, "n > 1")
	b.pass(1000)
	l := b.lineage
	l.Appends, l.Timeline = l.Timeline.Switched(1000, b.v2.id), l.Timeline.Switched(crdt.MinTime, b.v2.id)
	b.tell(l)
	b.pass(2000)

	b.pay(500, 7, 2, b.to) // the replaced one lags
	b.want()
	l.Yields = []catalog.Yield{{Generation: b.v1.id}}
	b.tell(l)
	b.pay(500, 7, 2, b.from)
	b.want(2)

	b.pay(500, 8, 3, b.to)
	b.want(2, 3)
	b.pay(500, 8, 3, b.from)
	b.pay(500, 9, 4, b.from)
	b.pay(500, 9, 4, b.to)
	b.pay(500, 10, 5, b.from, b.to)
	b.want(2, 3, 4, 5)
}

func TestARepairTakesNoLeftoverRecordForARowFromAfterTheRenaming(t *testing.T) {
	b := newRuleBench(t, globalFirsts, "n > 1")
	b.pay(500, 7, 2, b.from) // the new topic lacks it
	b.pay(500, 8, 3, b.from)
	b.pay(500, 9, 3, b.to) // it has this one under another name
	b.pass(1000)
	b.lineage.RenamedUntil = 1000
	b.switchTo(b.v2, crdt.MinTime)
	b.pass(2000)
	b.want(2, 3)

	b.pay(3000, 10, 2, b.to)
	b.pass(4000)
	b.want(2, 3, 2)
	b.topic.earlier = b.topic.earlier[:2]
	b.repairBoth()
	b.want(2, 3, 2)
}
