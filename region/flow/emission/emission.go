// Package emission writes a job's rows to its sinks. It runs on each shard's Raft leader, in every region that writes to the sink.
//
// Each sink writer (outlet) has its own goroutine, the runner, and its own replicated outbox, so no sink waits for another. The outbox
// stores no values. It has a cursor, the window end up to which rows have been written, and the dirty rows, which changed after the
// cursor passed them.
//
// Rows are written in batches, by a two-phase commit. The runner records the batch's range of windows (its plan) in Raft, and reads
// the rows from a snapshot (a view) of the shard. It commits them to the sink in one transaction with the batch's number, and then
// records the batch as done. A new leader, or one whose commit had an unknown outcome, fences all earlier writers and reads that
// number from the sink. So it knows whether the open batch was committed, and no row is lost or written twice.
//
// When that is not enough to know what a sink contains, as after a failover to another region, a repair reads the sink back and writes
// the differences.
//
// To read the code, begin with decide.go, which chooses every step, and send.go, which writes a batch. DESIGN.md defines the terms.
package emission

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/supervisor"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
)

// Owner is the owned log of the shard; *owner.Shard is one.
type Owner interface {
	// Raise makes the region own the shard with an epoch above one that a sink holds. It fails while another region may own the shard
	// by that epoch and, for an epoch of this region, until a majority of the voters has agreed.
	Raise(ctx context.Context, above election.Epoch) error
}

// Replica is what emission needs from a shard's replica.
type Replica interface {
	Propose(ctx context.Context, c shard.Command) (shard.Result, error)
	// ProposeDeferred is Propose, but waits up to some time to share the commit of the outlet's next input.
	ProposeDeferred(ctx context.Context, c shard.Command, g *shard.OutletView, wait time.Duration) (shard.Result, error)
	State() *shard.State
	Snapshot() (*shard.Snapshot, error)
	Changed() <-chan struct{}
	Reconfigured() <-chan struct{}
	Config() *shard.Config
	// Linearizable returns nil if this node leads the shard, and State reflects all that was acknowledged before the call.
	Linearizable(ctx context.Context) error
}

// Config describes an Emission.
type Config struct {
	Replica Replica
	Sinks   emit.Opener        // completes the specs with Deployment and Tag
	Scans   *repair.Scans      // of the node; nil: the shard reads Sinks alone
	Pacer   *beat.Pacer        // of the node; nil for no bound
	Gate    *backpressure.Gate // of the node; may be nil
	Others  Others             // nil: there are none
	// Transactions limits the node's commits to Kafka. Nil is no limit.
	Transactions *beat.Quota
	// BatchMemory bounds the rows that all outlets gather for a Write, and CalendarMemory their calendars. Nil is no bound.
	BatchMemory, CalendarMemory budget.Memory
	// SinkMemory counts all else that they hold. It may be nil.
	SinkMemory budget.Memory
	// AllJobs returns the state of shard 0, which also has the jobs of other shards. If it is nil, the Replica has all.
	AllJobs func() *shard.State
	// Away returns the regions that an operator has declared away. It may be nil.
	Away func() []crdt.RegionID
	// Beginning returns a hash of where the region has begun to read for a generation, or 0 if that is not known. It may be nil.
	Beginning func(crdt.GenerationID) uint64
	// Tell is called with the reason why a generation's rows wait, or "" if they don't. It may be nil.
	Tell func(id crdt.GenerationID, why string)
	// AskOwner has the shard's owner repair an outlet, and returns when it has. It may be nil if there are no other regions.
	AskOwner func(ctx context.Context, id crdt.GenerationID, outlet string) error
	// AwaitCatalog returns when the shard follows the catalog of the regions that respond, or after a while. Its error says why the
	// shard may still lack changes that another region has. It may be nil.
	AwaitCatalog func(context.Context) error
	// AwaitRegion returns when another region has written to its copy of a topic all that this one had at the call. If it is nil,
	// no keys are restated.
	AwaitRegion func(ctx context.Context, topic string, region crdt.RegionID) error
	Sent        func(Batch) // nil, or called for each delivered batch
	Logger      hclog.Logger
	Metrics     *Metrics     // nil: counted and not shown
	Meter       *meter.Meter // nil: no time is measured
}

const (
	// batchRows bounds the rows of one Write, dirtyBatch the dirty rows of one plan, and batchSlots about the slots of its
	// windows, but for those of a single one.
	batchRows  = 1000
	dirtyBatch = 4096
	batchSlots = 100_000
	// partialSlots takes the place of batchSlots while partial windows wait to be completed, so that new ones get their turn.
	partialSlots = 10_000
	// largeWindow is the number of rows at which a window gets its own transaction.
	largeWindow = 20_000
	// maxDone bounds the keys of the dirty rows that one plan takes and one command clears, in bytes.
	maxDone = 8 << 20
	// linger is the least time between two batches of changed rows, and between two batches of closed windows. The node's pacer
	// spaces the batches of a Prompt outlet instead.
	linger = 200 * time.Millisecond
	// renewEvery is how often a cursor is written again while nothing is sent: Kafka forgets it after a week.
	renewEvery = 24 * time.Hour
	// checkEvery is how often an idle generation is checked while nothing changes.
	checkEvery = 15 * time.Second
	// minCheckInterval bounds how often a generation is checked when only others change.
	minCheckInterval = 5 * time.Millisecond
	// Pauses between tries of a sink that fails, or of a command that was not accepted.
	firstPause = 50 * time.Millisecond
	maxPause   = 5 * time.Second
	// foreignWriterAfter is how often a leader loses the right to write, without losing the shard, before it reports ErrForeignWriter, and
	// foreignWriterFor how long it reports that after the last time.
	foreignWriterAfter = 3
	foreignWriterFor   = 10 * time.Minute
	// warnEvery bounds how often a sink that fails is logged.
	warnEvery = time.Minute
)

// Emission emits for one shard.
type Emission struct {
	c            Config
	owner        Owner // nil: its epoch can't be raised
	reasons      reasons
	runners      *supervisor.Supervisor[outletID, *runner]
	formers      *supervisor.Supervisor[outletID, *former]
	retractBatch int           // rows that one command has taken back: maxRetractBatch, less in tests
	renew        time.Duration // renewEvery, less in tests
	probe        time.Duration // probeEvery, other in tests
	// These are the constants of their names, but in tests.
	pageWithin               time.Duration
	firstChunk, partialSlots int
	// A simulation has its own clock, and runs sink diffs when it likes.
	now    func() time.Time
	beside func(context.Context, func(context.Context)) (stop func())
}

// New returns the emission of a shard.
func New(c Config) *Emission {
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger())
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	c.Logger = c.Logger.Named("emission").With("shard", c.Replica.Config().Shard)
	if c.Tell == nil {
		c.Tell = func(crdt.GenerationID, string) {}
	}
	if c.AllJobs == nil {
		c.AllJobs = c.Replica.State
	}
	if c.Others == nil {
		c.Others = noOthers{}
	}
	if c.Scans == nil {
		c.Scans = repair.NewScans(c.Sinks, "", 0)
	}
	e := &Emission{c: c, reasons: reasons{tell: c.Tell}, retractBatch: maxRetractBatch, renew: renewEvery, probe: probeEvery,
		pageWithin: pageWithin, firstChunk: firstChunk, partialSlots: partialSlots, now: time.Now, beside: clock.Beside}
	e.formers = supervisor.New(supervisor.Config[outletID, *former]{
		Changed: c.Replica.Reconfigured, Rest: othersEvery, Wanted: e.formerOutlets, Start: e.startFormer,
	})
	e.runners = supervisor.New(supervisor.Config[outletID, *runner]{
		Changed: c.Replica.Reconfigured, Rest: minCheckInterval, Wanted: e.wanted, Start: e.start, Quiesce: quiesce, Exempt: (*runner).needsNoOwner,
		Outdated: (*runner).overtakenByReturn,
	})
	return e
}

// Run emits while this node leads the shard: until ctx ends. Each outlet has a goroutine of its own, so that a slow
// sink holds up nothing else. It may be called again when it has returned.
func (e *Emission) Run(ctx context.Context, owner Owner) {
	e.owner = owner
	defer clock.Beside(ctx, e.formers.Run)()
	e.runners.Run(ctx)
}

// wanted lists the outlets that need a runner: those that this region writes to, and those in which it left a batch open when it lost
// the shard. That batch's transaction blocks read_committed consumers until it is ended.
func (e *Emission) wanted() (list []outletID) {
	st := e.c.Replica.State()
	for _, g := range st.Generations() {
		for outlet, box := range g.Outboxes() {
			if st.EmitsBy(g, box) || box.Open != nil {
				list = append(list, outletID{g.ID, outlet})
			}
		}
	}
	return list
}

// overtakenByReturn reports whether the region sends again while the runner still tries to close the batch of an earlier ownership.
// That try may hang on a connection from the outage, and a new runner's claim does the same work.
func (r *runner) overtakenByReturn() bool {
	if !r.finishing.Load() {
		return false
	}
	st := r.e.c.Replica.State()
	g := r.in(st)
	return g != nil && st.Emits(g)
}

// awaitChange waits for a change, and no less than minCheckInterval; false when ctx has ended.
func awaitChange(ctx context.Context, changed <-chan struct{}) bool {
	select {
	case <-ctx.Done():
		return false
	case <-changed:
	}
	return clock.Sleep(ctx, minCheckInterval)
}
