package read

import (
	"errors"
	"math"
	"strconv"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/limit"
)

// chargedBroadcast returns a broadcast to watchers of one server, which charges memory.
func chargedBroadcast(memory budget.Memory, ws ...*watch) *broadcast {
	s := New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry(), Memory: memory})
	s.queued.most, s.held.most = math.MaxInt, math.MaxInt
	for _, w := range ws {
		w.server = s
		w.segment.spec = plan.NewStage(plan.Stage{Body: &plan.Windows{}})
		w.segment.from, w.segment.to = crdt.MinTime, crdt.MaxTime
		w.send = func(any) error { return nil }
	}
	f := testBroadcast(ws...)
	f.queued = s.queued
	return f
}

func TestQueuedRowsCountAsMemoryOnceUntilTheLastWatcherIsDoneWithThem(t *testing.T) {
	const size = 100_000
	queued, sent := new(budgettest.Memory), new(budgettest.Memory)
	ws := []*watch{watcher(), watcher(), watcher(), watcher()}
	f := chargedBroadcast(sent, ws...)
	f.queued = share{budget.Open(queued), math.MaxInt}
	tell := func() {
		f.tell(t.Context(), &changes{g: emptyStage(), state: &watershedv1.ShardState{}, rows: []*rows.Row{{Key: make([]byte, size), End: crdt.MaxTime}}})
	}
	tell()
	reading, failed, behind, gone := ws[0], ws[1], ws[2], ws[3]
	failed.fail(errors.New("the job was deleted"))
	if reading.flush(t.Context()) != nil || failed.flush(t.Context()) == nil {
		t.Fatal("only the failed watch must fail")
	}
	behind.rescanAll()
	if used := queued.Used(); used < rowForms*size || used > (rowForms+1)*size {
		t.Errorf("the rows of one watcher hold %d bytes", used)
	}
	gone.close()
	queued.WantReleased(t, rowForms*size)
	if sent.Used() < size {
		t.Errorf("the row that was sent is remembered in %d bytes", sent.Used())
	}

	for _, w := range ws {
		w.close()
	}
	tell() // the broadcast had listed its watchers before they left
	queued.WantReleased(t, rowForms*size)
	sent.WantReleased(t, size)
}

func TestManySmallWatchesCountAsLittleMemory(t *testing.T) {
	const watches = 200
	var ws []*watch
	var changed []*rows.Row
	for i := range watches {
		key := strconv.Itoa(i)
		ws, changed = append(ws, watcher(key)), append(changed, &rows.Row{Key: []byte(key), End: crdt.MaxTime})
	}
	memory := new(budgettest.Memory)
	chargedBroadcast(memory, ws...).tell(t.Context(), &changes{g: emptyStage(), state: &watershedv1.ShardState{}, rows: changed})
	if used := memory.Used(); used == 0 || used > watches*1024 {
		t.Errorf("the queues of %d watches of one row hold %d bytes", watches, used)
	}
	for _, w := range ws {
		if err := w.flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if used := memory.Used(); used < watches*entryBytes || used > 2*watches*entryBytes {
		t.Errorf("%d sent rows hold %d bytes", watches, used)
	}
	for _, w := range ws {
		w.close()
	}
	memory.WantReleased(t, 1)
}

func TestAWatchOfFewRowsForgetsThoseThatHaveExpired(t *testing.T) {
	const retained, keyBytes = 10, 1000
	w, memory := watcher(), new(budgettest.Memory)
	f := chargedBroadcast(memory, w)
	for end := int64(1); end <= 10*retained; end++ {
		g := emptyStage()
		g.Horizon = end - retained
		f.tell(t.Context(), &changes{g: g, state: &watershedv1.ShardState{}, rows: []*rows.Row{{Key: make([]byte, keyBytes), End: end}}})
		if err := w.flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n, used := int64(len(w.sent)), memory.Used(); n < min(end, retained) || n > 2*retained || used > 3*retained*keyBytes {
			t.Fatalf("after %d windows, it tracks %d rows in %d bytes", end, n, used)
		}
	}
}
