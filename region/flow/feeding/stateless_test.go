package feeding

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const (
	oldSlice   = 110_000 // below the floors of a statelessRegion
	oldRecords = 16      // enough to reach both of its shards
)

// statelessRegion returns two shards whose sink has all rows, and whose horizons have yet to rise.
func statelessRegion(t *testing.T) *region {
	r := newRegion(t, 2, `{name: a, retention: 20s, emit: {from: owner, sinks: [{kafka: {topic: out}}]},
		stages: {in: {sources: [{topic: a, format: json, time: {field: ts, unit: ms}, key: [k]}], select: {g: g, v: v}}},
		sources: [{stage: in, key: [g]}], select: {v: v}}`, usualLimits)
	r.put(0, 200_000, 0, 0, 0)
	r.pass(time.Minute)
	r.emit()
	r.pass(time.Minute)
	return r
}

// emit has the sink take all rows of closed windows.
func (r *region) emit() {
	for _, id := range keyspace.Shards(len(r.machines)) {
		g := r.generation(id).For("kafka")
		closed := g.Spec.Window.LastEnd(g.Watermark)
		if g.Outbox.Sent() >= closed {
			continue
		}
		n := g.Outbox.Last + 1
		r.apply(id, &outbox.Batch{Generation: r.id, N: n, To: closed, Release: g.Outbox.Release.To(g.Watermark, g.Partial)})
		r.apply(id, &outbox.Done{Generation: r.id, N: n, Index: r.machines[id].AppliedIndex(), All: true})
	}
}

// putOld gives shard 1 records in oldSlice, as a partition does that was idle, and returns their number.
func (r *region) putOld() int {
	for i := range oldRecords {
		r.put(0, 200_000, i, i, i)
	}
	a := r.worker.Flush(1)
	for i := range a.Deltas {
		a.Deltas[i].Slot.Time = oldSlice
	}
	if len(a.Deltas) == 0 {
		r.t.Fatal("no record is for shard 1")
	}
	r.apply(1, &shard.Advance{Advance: *a})
	return len(a.Deltas)
}

// install has a shard copy the state of a region whose horizon has passed oldSlice.
func (r *region) install(id keyspace.ShardID) {
	r.apply(id, &shard.StagingBegin{Generation: r.id, Origin: "a"})
	g := r.generation(id)
	number, _, _ := g.Staged("a")
	r.apply(id, &shard.Install{Install: crdt.Install{Generation: r.id, Origin: "a", Copy: number, To: g.Points(), Horizon: oldSlice}})
}

func (r *region) wantRows(unsent, expired int) {
	r.t.Helper()
	a, b := r.generation(0), r.generation(1)
	held := lists.Count(slices.Collect(maps.Keys(r.held(1))), func(slot string) bool { return strings.Contains(slot, fmt.Sprintf(" %d ", oldSlice)) })
	if held != unsent || a.Pending()+b.Pending() != unsent || int(a.Expired+b.Expired) != expired {
		r.t.Fatalf("%d rows are held, %d unsent and %d expired; want %d unsent and %d expired",
			held, a.Pending()+b.Pending(), a.Expired+b.Expired, unsent, expired)
	}
}

func TestALaterStageOfAStatelessJobKeepsARowUntilItIsSent(t *testing.T) {
	r := statelessRegion(t)
	r.expire(0)
	r.pass(time.Minute)
	n := r.putOld()
	r.pass(time.Minute)
	r.wantRows(n, 0)

	r.restart(0)
	r.restart(1)
	r.emit()
	r.pass(time.Minute)
	r.expire(1)
	r.pass(time.Minute)
	r.wantRows(0, 0)
}

func TestAnOutdatedFloorDropsNoRowOfAStatelessJob(t *testing.T) {
	r := statelessRegion(t)
	r.expire(0)
	n := r.putOld()
	r.pass(time.Minute)
	box := r.generation(1).For(shard.FeederOutlet(1)).Outbox
	r.apply(1, &shard.FeedDone{Generation: r.id, Edge: 1, N: box.Last, Cursor: box.Fed, Floor: oldSlice})
	r.apply(1, &shard.Horizon{Generation: r.id, H: oldSlice})
	r.pass(time.Minute)
	r.wantRows(n, 0)
}

func TestTheRowsThatAnInstallTakesFromAStatelessJobAreCounted(t *testing.T) {
	for name, play := range map[string]func(*region) int{
		"before they are fed": func(r *region) int {
			n := r.putOld()
			r.install(1)
			return n
		},
		"when they are fed": func(r *region) int {
			r.install(0)
			r.pass(time.Minute)
			return r.putOld()
		},
		"before they are sent": func(r *region) int {
			n := r.putOld()
			r.pass(time.Minute)
			r.install(0)
			return n
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := statelessRegion(t)
			n := play(r)
			r.pass(time.Minute)
			r.emit()
			r.wantRows(0, n)
		})
	}
}
