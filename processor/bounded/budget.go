package bounded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/bounded/internal/spill"
	"github.com/watershed-db/watershed/processor/fold"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// ErrMemory is wrapped by errors that say what does not fit into Config.Memory.
var ErrMemory = errors.New("not enough memory")

// ErrTempDir is wrapped by errors of the files in Config.TempDir.
var ErrTempDir = spill.ErrDisk

// errFull says that the heap is full. Whoever knows with what turns it into ErrMemory, or finds a way that takes less.
var errFull = errors.New("the run has reached its memory limit")

const (
	// heapShares is into how many shares the heap is divided. A store takes one, and so do all batches, and the largest cell. Each is
	// copied now and then, and much is left to garbage.
	heapShares = 16
	// readerBytes is the heap that allows one more goroutine to read.
	readerBytes = 16 << 20
	// usualWindow is the most that zstd asks for without --long or --ultra.
	usualWindow = 8 << 20
	// lookEvery is after how many bytes of slots or rows the heap is looked at. Each counts as at least slotWeight: it may be in many windows.
	lookEvery, slotWeight = 64 << 10, 1 << 10
)

// budget divides a run's memory. The zero value has no bound.
type budget struct {
	heap   int64
	limits spill.Limits
	mark   int64                       // how much of the heap may be in use
	full   func(mark, heap int64) bool // heapIsFull, but for tests
}

func newBudget(cfg *Config) budget {
	if cfg.Memory <= 0 {
		return budget{}
	}
	share := max(int(cfg.Memory/heapShares), 1)
	cell := share
	if cfg.Generous {
		cell = 4 * share
	}
	return budget{heap: cfg.Memory, mark: cfg.Memory / 4 * 3, full: heapIsFull,
		limits: spill.Limits{Folder: &spill.Folder{Path: cfg.TempDir}, Held: min(cmp.Or(cfg.SpillBytes, share), share), MaxHeld: 2 * cell, Cell: cell}}
}

// processors returns how many of the cores may read.
func (b *budget) processors(cores int) int {
	if b.heap == 0 {
		return cores
	}
	return min(cores, max(int(b.heap/readerBytes), 2))
}

// flushBytes returns the size of each of that many batches.
func (b *budget) flushBytes(batches int) int {
	if b.heap == 0 {
		return defaultFlushBytes
	}
	return min(defaultFlushBytes, b.limits.Held, int(b.heap/heapShares)/batches)
}

// window returns how much memory each of that many zstd files may ask for; 0 is no bound.
func (b *budget) window(files int) int {
	if b.heap == 0 {
		return 0
	}
	return max(int(b.heap/2)/files, usualWindow)
}

// check fails with errFull if the heap is.
func (b *budget) check() error {
	if b.heap > 0 && b.full(b.mark, b.heap) {
		return errFull
	}
	return nil
}

// heapIsFull reports whether more of a heap is in use than a mark. To find that out costs a collection, so it does only when garbage has
// filled half of the rest.
func heapIsFull(mark, heap int64) bool {
	if heapBytes("/memory/classes/heap/objects:bytes") <= (mark+heap)/2 {
		return false
	}
	runtime.GC()
	return heapBytes("/gc/heap/live:bytes") > mark
}

func heapBytes(metric string) int64 {
	sample := []metrics.Sample{{Name: metric}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// explain turns an error that comes from a lack of memory into ErrMemory, and says what of a stage is too large. It leaves others as they are.
func (r *Run) explain(stage *plan.Stage, err error) error {
	cell, large := errors.AsType[*spill.CellError](err)
	where := ""
	if len(r.cfg.Job.Stages) > 1 {
		where = "in " + titleOf(stage) + ", "
	}
	switch {
	case large:
		return fmt.Errorf("%w: %sthe state of %s has grown to %d KiB, and the state of one key must fit in memory. If the job counts distinct values, use `approx_distinct`, which needs much less memory",
			ErrMemory, where, rows.Describe(stage.Key, cell.Slot.Key, endOf(stage, cell.Slot)), cell.Size>>10)
	case errors.Is(err, fold.ErrTooMany):
		return fmt.Errorf("%w: %w", ErrMemory, err)
	case !errors.Is(err, errFull):
		return err
	case stage.Needs().Processor:
		return fmt.Errorf("%w: the job needs a higher memory limit, because a stateful UDF can't spill to disk: the state and timers of all its keys, and about %d events, must fit in memory", ErrMemory, stepEvents)
	}
	return fmt.Errorf("%w: %sthe job needs a higher memory limit, even with spilling to disk: the records that are being read and the open windows of a single key must fit in memory", ErrMemory, where)
}

// endOf returns the end of a slot's window, or crdt.MaxTime if it is in several.
func endOf(stage *plan.Stage, slot crdt.Slot) int64 {
	if assembles(stage) {
		return crdt.MaxTime
	}
	return slot.Time
}

// watched is a stream that fails when its context has ended or the heap is full. It looks now and then.
type watched struct {
	rows.Stream
	ctx    context.Context
	budget budget
	bytes  int // since the last look
	err    error
}

func (r *Run) watch(ctx context.Context, s rows.Stream) *watched {
	return &watched{Stream: s, ctx: ctx, budget: r.budget}
}

// pass counts a slot or a row, and reports whether the work may go on.
func (w *watched) pass(bytes int) bool {
	w.bytes += max(bytes, slotWeight)
	if w.bytes >= lookEvery && w.err == nil {
		w.bytes, w.err = 0, cmp.Or(w.ctx.Err(), w.budget.check())
	}
	return w.err == nil
}

// rows returns an emit that is watched too.
func (w *watched) rows(emit func(*rows.Row) error) func(*rows.Row) error {
	return func(row *rows.Row) error {
		if !w.pass(len(row.Key)) {
			return w.err
		}
		return emit(row)
	}
}

// Next implements rows.Stream.
func (w *watched) Next() bool { return w.Stream.Next() && w.pass(len(w.Cell())) }

// Err implements rows.Stream.
func (w *watched) Err() error { return cmp.Or(w.err, w.Stream.Err()) }
