package upkeep

import (
	"fmt"
	"testing"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// flag has this region's source flagged idle after n records.
func (b *bench) flag(n int64) {
	b.t.Helper()
	s := peertest.Source("a", 0)
	b.apply(&shard.Idle{Generation: b.job.ID, Idle: true, Sources: []shard.SourceMark{{Source: s, Mark: peertest.Point(s, "x", n).Mark()}}})
}

// When all sources are silent the last windows close, whichever of them fell silent first.
func TestLastWindowsCloseWhoeverFellSilentFirst(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {2, 1, 0}, {1, 0, 2}, {2, 0, 1}} {
		t.Run(fmt.Sprint(order), func(t *testing.T) {
			b := newBench(t)
			stands := map[string]int64{"a": 10, "b": 30, "c": 20}
			for region, n := range stands {
				b.apply(b.job.Step(peertest.Source(region, 0), "x", 0, n, "k"))
			}
			for i := range b.peers {
				b.tell(i, stands[string(b.peers[i].Region)], false)
			}
			for _, i := range order {
				b.settle()
				if i == 0 {
					b.flag(stands["a"])
				} else {
					b.tell(i-1, stands[string(b.peers[i-1].Region)], true)
				}
			}
			b.settle()
			if g := b.generation(); g.Watermark != 3000 || !b.flagged("b") || !b.flagged("c") {
				t.Errorf("the watermark is %d, want 3000, the greatest of the silent sources", g.Watermark)
			}
		})
	}
}

// A region that can't be reached may have written more: it holds time, however silent the others are.
func TestALostRegionHoldsTheWatermark(t *testing.T) {
	b := newBench(t)
	for i, n := range []int64{30, 10} {
		b.apply(b.job.Step(peertest.Source(string(b.peers[i].Region), 0), "x", 0, n, "k"))
		b.tell(i, n, true)
	}
	b.apply(b.job.Step(peertest.Source("a", 0), "x", 0, 20, "k"))
	b.pass(3*time.Second, 0) // c is gone
	b.settle()
	b.flag(20)
	b.settle()
	if g := b.generation(); g.Watermark != 1000 || g.Partial != 1000 {
		t.Errorf("the watermarks are %d and %d without the lost region, want 1000", g.Watermark, g.Partial)
	}
}

// Time waits for a source that is stopped, also where it was idle before: nobody knows what its log holds.
func TestAStoppedSourceIsNotIdle(t *testing.T) {
	b := newBench(t)
	b.flag(0)
	b.apply(&shard.SourceStopped{Generation: b.job.ID, Source: peertest.Source("a", 0), Reason: "records are gone"})
	seen := &Observation{Now: b.now, State: b.machine.State(), Peers: b.peers, Catalog: b.machine.State().Catalog()}
	for _, c := range stopped(seen) {
		b.apply(c)
	}
	if b.flagged("a") {
		t.Error("it is still taken for idle")
	}
}
