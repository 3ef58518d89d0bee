// Package ledger writes each value under a key of its own into owned tables, and accounts for all of them in the end: a write that
// was acknowledged is in its table or in the divergence ledger, never both and never neither.
package ledger

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "ledger", About: "unique values in owned tables, each accounted for", Recordable: true,
	New: func(s *stage.Stage) (stage.Workload, error) { return &workload{stage: s}, nil }}

const (
	// largeEvery says how many writes there are for each large one.
	largeEvery = 25
	// maxValue is the largest value that a table can take.
	maxValue = 256 << 10
)

type workload struct {
	stage   *stage.Stage
	callers []tables.Caller
	books   []*book
}

// book is a table and the writes to it.
type book struct {
	tables.Table
	durability string

	mu     sync.Mutex
	begun  int
	writes []write
}

func (w *workload) Setup(ctx context.Context) (err error) {
	for _, durability := range []string{"quorum", "region"} {
		t, err := tables.Create(ctx, w.stage, "ledger-"+durability,
			fmt.Sprintf("type: owned\ndurability: %s\nvalue: {max_bytes: %d}\n", durability, maxValue))
		if err != nil {
			return err
		}
		b := &book{Table: t, durability: durability}
		for _, made := range stage.Remember(w.stage, "the writes of "+t.Name, func() []recordedWrite { return lists.Map(b.writes, write.recorded) }) {
			b.writes = append(b.writes, write{made.Write, t.ShardOf(made.Write.Key), made.Size})
			b.begun++
		}
		w.books = append(w.books, b)
	}
	w.callers, err = tables.Callers(w.stage, "ledger")
	return err
}

// Load has a worker for each table and caller, since one table may take writes while the other one waits.
func (w *workload) Load(ctx context.Context) {
	tables.Work(ctx, w.stage, "ledger", len(w.books)*len(w.callers), func(ctx context.Context, i int, random *rand.Rand) {
		size := 0
		if random.IntN(largeEvery) == 0 {
			size = min(w.stage.Schedule.Size.Value, maxValue)
		}
		w.write(ctx, w.books[i%len(w.books)], w.callers[i/len(w.books)], size)
	})
}

// write expects its key to be absent. So a retry that is taken for a new write fails, and shows.
func (w *workload) write(ctx context.Context, b *book, c tables.Caller, size int) {
	b.mu.Lock()
	b.begun++
	key := fmt.Sprint(b.begun)
	b.mu.Unlock()
	made := c.Write(ctx, w.stage.Journal, b.durability+" writes", key, func(ctx context.Context) error {
		_, err := c.Table(b.Name).CompareAndSet(ctx, key, client.Expect{}, value(key, size))
		return err
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.writes = append(b.writes, write{made, b.ShardOf(key), size})
}

// value returns the value of a key, with about a size.
func value(key string, size int) []byte {
	return bytes.Repeat([]byte(key+" "), max(size/(len(key)+1), 1))
}

func (w *workload) Check(ctx context.Context) {
	for _, b := range w.books {
		w.check(ctx, b)
	}
}

func (w *workload) check(ctx context.Context, b *book) {
	s := w.stage
	a := account{table: b.Name, quorum: b.durability == "quorum", writes: b.writes, losses: s.Journal.Faults(), topology: s.Schedule.Topology}
	if !s.Eventually(ctx, verdict.Drain, "read "+b.Name+" and the ledger", func(ctx context.Context) error { return w.read(ctx, &a) }) {
		return
	}
	certain, open := a.judge()
	// A region fills its ledger when it has caught up, and drops a write from it when it learns that a retry has survived.
	if len(certain) == 0 && len(open) > 0 {
		s.Eventually(ctx, verdict.Ledger, "account for "+b.Name, func(ctx context.Context) error {
			if err := w.read(ctx, &a); err != nil {
				return err
			}
			if certain, open = a.judge(); len(certain) > 0 || len(open) == 0 {
				return nil
			}
			return &stage.Mismatch{Summary: open[0].Summary(), Records: open[0].Records}
		})
	}
	if certain.Report(s.Verdicts); len(certain)+len(open) > 0 {
		return
	}
	acknowledged := lists.Filter(b.writes, write.acknowledged)
	s.Verdicts.Held(verdict.Durable, len(acknowledged))
	s.Verdicts.Held(verdict.Ledger, len(b.writes))
	s.Verdicts.Held(verdict.Retries, lists.Count(acknowledged, func(w write) bool { return w.Tries > 1 }))
}

// read reads the table and the ledgers of all regions into an account, or leaves it as it is.
func (w *workload) read(ctx context.Context, a *account) error {
	c := w.callers[0]
	before := w.epochs(ctx)
	var ledger []*watershedv1.Conflict
	for shard := range uint32(w.stage.Cluster.Shards) {
		out, err := c.Conflicts(ctx, &watershedv1.ConflictsRequest{Shard: &shard})
		switch {
		case err != nil:
			return err
		case len(out.GetMissing()) > 0:
			return fmt.Errorf("the ledgers of %v don't answer for shard %d", slices.Sorted(slices.Values(out.GetMissing())), shard)
		case out.GetMore():
			w.stage.Verdicts.Undecided(verdict.Ledger, fmt.Sprintf("the ledger of shard %d is longer than one call lists", shard))
			ledger = append(ledger, &watershedv1.Conflict{Shard: shard, Operation: wholeState, Epoch: 1 << 62})
		}
		ledger = append(ledger, out.GetConflicts()...)
	}
	values, err := tables.Scan(ctx, c.Table(a.table)) // last, since a write may move from the ledger to the table
	if err != nil {
		return err
	}
	a.values, a.ledger, a.whole = values, ledger, before != nil && slices.Equal(before, w.epochs(ctx))
	return nil
}

// epochs returns the epoch of each shard, or nil unless every region holds an entry of it. A region that does has put all that the
// owner lacks into its ledger.
func (w *workload) epochs(ctx context.Context) (epochs []uint64) {
	regions := w.stage.Schedule.Topology.Regions()
	for shard := range uint32(w.stage.Cluster.Shards) {
		out, _ := w.callers[0].Ownership(ctx, shard) // without an answer nobody serves
		owner, serves := lists.Find(out.GetRegions(), (*watershedv1.ShardOwnership).GetServes)
		level := func(v *watershedv1.ShardOwnership) bool {
			return slices.Contains(regions, v.GetRegion()) && v.GetLastEpoch() == owner.GetEpoch()
		}
		if !serves || lists.Count(out.GetRegions(), level) < len(regions) {
			return nil
		}
		epochs = append(epochs, owner.GetEpoch())
	}
	return epochs
}
