package read

import (
	"errors"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/limit"
)

func TestQueuedRowsCountAsMemoryOnceUntilTheLastWatcherIsDoneWithThem(t *testing.T) {
	const size = 100_000
	queued, sent := new(budgettest.Memory), new(budgettest.Memory)
	ws := []*watch{watcher(), watcher(), watcher(), watcher()}
	for _, w := range ws {
		w.server, w.held = New(Options{Bounds: limit.NewSet(), Registerer: prometheus.NewRegistry()}), budget.In(sent)
		w.segment.spec = plan.NewStage(plan.Stage{Body: &plan.Windows{}})
		w.segment.from, w.segment.to = crdt.MinTime, crdt.MaxTime
		w.send = func(any) error { return nil }
	}
	f := testBroadcast(ws...)
	f.memory = queued
	tell := func() {
		f.tell(t.Context(), &changes{g: emptyStage(), state: &watershedv1.ShardState{}, rows: []*job.Row{{Key: make([]byte, size)}}})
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
