// Package backpressure lets an overloaded node emit what it has before it reads on.
//
// Reading a record costs less than passing its row on. So workers that lag take the CPU from feeders and sinks, whose batches then grow,
// outgrow what is carried in memory, and commit ever more seldom. A Gate bounds the queue of each of them, by making the job's Advances
// wait while one is full. It does so only while CPU is short, and only for one that is at work, so a sink that is down holds up nothing.
package backpressure

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/base/limit"
)

// FullQueue is the number of marks, with those of the open batch, from which an outlet holds input back. Larger batches save no CPU time,
// and each stage of a join would hold seconds of rows. With half as many, the CPU idles while cheap rows are committed.
const FullQueue = 16 << 10

const (
	// maxHold bounds how long a batch holds input back without a sign of progress. One that takes longer may be waiting for its sink.
	maxHold = 3 * time.Second
	// betweenBatches allows for closing a batch and opening the next.
	betweenBatches = 250 * time.Millisecond
	// maxWait is how long an Advance waits before it is refused. Its worker then tries again, and makes the next ones smaller.
	maxWait = 200 * time.Millisecond
	// trickleEvery is how often an Advance passes although it outruns a step, which may be waiting for just that one.
	trickleEvery = time.Second
)

// Input is that of a generation on a shard.
type Input struct {
	Generation crdt.GenerationID
	Shard      keyspace.ShardID
}

// Gate stands between the workers of a region and the shards that a node leads. It is safe for concurrent use. A nil Gate holds nothing.
type Gate struct {
	short func() bool

	mu    sync.Mutex
	holds map[Input]map[string]time.Time // by outlet: until when it counts as at work
	// trickles has the time at which the next Advance passes, for the inputs that outrun their steps.
	trickles map[Input]time.Time
}

// New returns an open Gate. short reports whether the node is short of CPU.
func New(short func() bool) *Gate {
	return &Gate{short: short, holds: map[Input]map[string]time.Time{}, trickles: map[Input]time.Time{}}
}

// Hold is the say of one feeder or sink in a Gate. It must be released. Its zero value has none, and it is not safe for concurrent use.
type Hold struct {
	gate   *Gate
	input  Input
	outlet string
	live   bool
	// Those of two earlier batches, a backlog.Period or more apart.
	older, newer backlog.Position
}

// For returns the Hold of an outlet.
func (g *Gate) For(in Input, outlet string) Hold { return Hold{gate: g, input: in, outlet: outlet} }

// Begin begins a batch or a round. That of a backfill holds nothing back, since its rows wait on purpose. It judges that over some seconds:
// the records that have waited at the gate come in a burst, which alone would pass for a backfill, and so open the gate for good.
func (h *Hold) Begin(p backlog.Position) {
	if p.At.Sub(h.newer.At) >= backlog.Period {
		h.older, h.newer = cmp.Or(h.newer, p), p
	}
	recent := h.newer // after an idle time, the older one hides a backfill
	recent.At = p.At.Add(-backlog.Period)
	if p.Outruns(h.older) || p.Outruns(recent) {
		h.Release()
		return
	}
	h.live = true
	h.lastFor(maxHold)
}

// Renew says that the batch is making progress by the node's own work.
func (h *Hold) Renew() { h.lastFor(maxHold) }

// End ends the batch. Unless it has failed, the next one is expected soon.
func (h *Hold) End(err error) {
	if err != nil {
		h.Release()
	}
	h.lastFor(betweenBatches)
}

// Hurries reports whether an outlet with so many marks begins its next batch without a pause, since that batch can grow no further.
func (h *Hold) Hurries(marks int) bool { return h.live && marks >= FullQueue }

func (h *Hold) lastFor(d time.Duration) {
	g := h.gate
	if g == nil || !h.live {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.holds[h.input] == nil {
		g.holds[h.input] = map[string]time.Time{}
	}
	g.holds[h.input][h.outlet] = time.Now().Add(d)
}

// Release lets input pass until the next batch begins.
func (h *Hold) Release() {
	h.live = false
	g := h.gate
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.holds[h.input], h.outlet)
	if len(g.holds[h.input]) == 0 {
		delete(g.holds, h.input)
	}
}

// Closed reports whether Advances have to wait. marks returns how many an outlet has.
func (g *Gate) Closed(in Input, marks func(outlet string) int) bool {
	if g == nil || !g.short() {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for outlet, until := range g.holds[in] {
		if marks(outlet) >= FullQueue && time.Now().Before(until) {
			return true
		}
	}
	return false
}

// Await returns nil when an Advance may be proposed. Otherwise it fails with a *limit.Exhausted. changed returns a channel that is closed
// when the marks may have changed.
func (g *Gate) Await(ctx context.Context, in Input, marks func(outlet string) int, changed func() <-chan struct{}) error {
	closed := func() bool { return g.Closed(in, marks) }
	return await(ctx, closed, changed, "the node is short of CPU, and emits the job's rows before it takes more records")
}

// AwaitStep is Await for a consistent job, whose records wait in an inbox and make no marks. outruns reports whether that is full, and
// the job still computes its last cut.
func (g *Gate) AwaitStep(ctx context.Context, in Input, outruns func() bool, changed func() <-chan struct{}) error {
	closed := func() bool { return g != nil && !g.passes(in, outruns(), time.Now()) }
	return await(ctx, closed, changed, "the job computes its last cut before it takes more records")
}

func (g *Gate) passes(in Input, outruns bool, now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	next, held := g.trickles[in]
	if outruns && !held {
		maps.DeleteFunc(g.trickles, func(_ Input, due time.Time) bool { return now.Sub(due) > maxHold }) // their jobs or leaders have gone
		g.trickles[in] = now.Add(trickleEvery)
	}
	if outruns && (!held || now.Before(next)) {
		return false
	}
	delete(g.trickles, in)
	return true
}

func await(ctx context.Context, closed func() bool, changed func() <-chan struct{}, why string) error {
	if !closed() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, maxWait)
	defer cancel()
	for next := changed(); closed(); next = changed() {
		select {
		case <-next:
		case <-ctx.Done():
			return &limit.Exhausted{What: why, Wait: time.Millisecond}
		}
	}
	return nil
}
