package emission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestTooManyChangesOfAGlobalWindowSendOnlyWhatHasChanged(t *testing.T) {
	long.Test(t, "it needs much data")
	b := newStagedBench(t, withWindow("{global: true, every: 1ms}", "true"))
	b.advance("a", "x", 5, 5)
	b.advance("b", "y", 5, 5)
	b.send()
	a := crdt.Advance{Generation: b.id, Origin: "a"}
	for i := range outbox.MaxDirty + 1 {
		a.Deltas = append(a.Deltas, b.delta("a", fmt.Sprintf("%06d", i), 5))
	}
	b.take(a, 5)
	b.advance("b", "000007", 5, 5)
	if got := b.send(); len(got) != len(a.Deltas) || !strings.HasSuffix(got[7], " 000007 2") {
		t.Errorf("%d keys have changed, and it sends %d rows: %q", len(a.Deltas), len(got), got[:min(len(got), 8)])
	}

	// An Install takes a record away, and no slot tells of that.
	at, _ := b.generation().SourceState(source("b"))
	b.install("b", at.Point.After(at.Point.Offset, crdt.Hash{1}, 5, crdt.Counted), b.delta("b", "y", 5))
	if got := b.send(); len(got) != len(a.Deltas)+2 {
		t.Errorf("after an Install it sends %d rows of %d", len(got), len(a.Deltas)+2)
	}
}

// A leader may have committed such a batch, and died before it told its shard.
func TestABatchWithSomeDirtyRowsOfAStageLeavesTheOthersDirty(t *testing.T) {
	g := &shard.OutletView{StageView: &shard.StageView{Generation: new(shard.Generation)}}
	g.Outbox.Open = new(outbox.OpenPlan)
	for _, bounded := range []bool{false, true} {
		done, err := doneCommand(nil, g, cursor{Staged: true, Bounded: bounded})
		if err != nil || done.All == bounded {
			t.Errorf("bounded: %t, and the command is %+v, %v", bounded, done, err)
		}
	}
}

func TestAStageSendsMoreChangesThanOneCommandCouldList(t *testing.T) {
	b := newStagedBench(t, strings.Replace(stagedFile("{tumbling: 10ms}", "true"), "{k: string(c)}", "[k]", 1))
	b.record("x", 5, 15)
	b.send()
	a, long := crdt.Advance{Generation: b.id, Origin: "a"}, strings.Repeat("k", 16_000)
	for i := range maxDone/len(long) + 100 {
		a.Deltas = append(a.Deltas, b.delta("a", fmt.Sprintf("%06d", i)+long, 5))
	}
	b.take(a, 15)
	b.feed(b.id)
	if sent := len(b.send()); sent != len(a.Deltas) {
		t.Errorf("%d rows were sent for %d changes", sent, len(a.Deltas))
	}
}
