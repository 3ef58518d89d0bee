package emission

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestARepairRetractsARowThatVanishesBeforeItIsDueHere(t *testing.T) {
	begin := func() *onceTopic {
		b := &onceTopic{deliveryBench: newDeliveryBench(t, appendOnlyJobs["an outer join"], "partition_by: key")}
		b.sinks = b
		b.elect()
		b.put("a", 1100, 0, 7, 3)
		return b
	}
	lost, old := begin(), begin()
	lost.pass(1116)
	lost.want("without a partner", "3000")

	old.earlier = lost.earlier
	old.pass(1110)
	old.want("while the row is not due")
	old.must(&outbox.Repair{Generation: old.id, Epoch: old.State().Epoch(), Step: outbox.RepairAsk, Causes: outbox.OldState, UpTo: crdt.MinTime})
	old.want("of the first pass")
	later := func(when string, want ...string) {
		old.runner.nextPass = time.Time{}
		old.want(when, want...)
	}
	later("after the batches that have run beside it")
	reads := old.reads
	if later("while nothing changes"); old.reads > reads {
		t.Error("the topic is read again and again")
	}
	old.put("b", 1112, 1, 7, 5)
	later("when the partner comes", "3005", "gone")
}

func TestAnAppendedRowOfAnOpenWindowIsGoneOnlyIfTheShardIsNotCatchingUp(t *testing.T) {
	g := *newMachine(t).generation()
	open := &repair.Name{End: g.Watermark + 1}
	for causes, mayCome := range map[outbox.Causes]bool{
		outbox.Rewritten: false, outbox.Corrected: false, outbox.OldState: true, outbox.Rewritten | outbox.OldState: true, outbox.Rewritten | outbox.Remainder: true,
	} {
		g.Outbox.PendingRepair.Causes = causes
		if got := (&sinkDiff{g: &g}).mayStillCome(open); got != mayCome {
			t.Errorf("after %v, the row may still come: %t", causes.Names(), got)
		}
	}
}
