// Package feeding takes a shard's rows of each stage to the shards of its readers: a task of the shard's leader, in every region.
//
// Each edge has a feeder on each shard, which works in rounds. A round plans how far it goes, takes a view, sends each
// shard the Feeds that bring it from its cursor to that view, and records that all have them. DESIGN.md has the reasons.
package feeding

import (
	"cmp"
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/base/backpressure"
	"github.com/watershed-db/watershed/region/base/supervisor"
	"github.com/watershed-db/watershed/region/shard"
)

// Replica is what feeding needs from a shard's replica.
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

// Shards reaches the leaders of the region's shards; *router.Router is one.
type Shards interface {
	Propose(ctx context.Context, id keyspace.ShardID, c shard.Command) (shard.Result, error)
}

// Config describes a Feeding.
type Config struct {
	Replica Replica
	Shards  Shards
	Courier *Courier           // of the node; nil: each Feed is a command
	Pacer   *beat.Pacer        // of the node; nil for no bound
	Gate    *backpressure.Gate // of the node; may be nil
	Memory  *Memory            // of the node; nil for no bound
	Slow    *pace.Share        // of the node, for patterns that take many steps; nil for no bound
	Cache   budget.Memory      // of the node, for what can be read again; nil for no bound
	Logger  hclog.Logger
	Metrics *Metrics     // nil: counted and not shown
	Meter   *meter.Meter // nil: no time is measured
}

// lookEvery bounds how often Run looks for generations that have come or gone.
const lookEvery = 50 * time.Millisecond

// Feeding feeds the later stages from one shard.
type Feeding struct {
	c       Config
	limits  limits
	changes *jobChanges
	feeders *supervisor.Supervisor[feederID, *feeder]
}

// feederID names the feeder of a stage on this shard.
type feederID struct {
	generation crdt.GenerationID
	outlet     string
}

// in returns the stage that the feeder reads, with its outbox; nil if the generation is gone.
func (id feederID) in(st *shard.State) *shard.OutletView {
	return st.Generation(id.generation).For(id.outlet)
}

// New returns the feeding of a shard.
func New(c Config) *Feeding {
	c.Logger = cmp.Or(c.Logger, hclog.NewNullLogger()).Named("feeding").With("shard", c.Replica.Config().Shard)
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	e := &Feeding{c: c, limits: c.Memory.limits(), changes: newJobChanges(c.Replica)}
	e.feeders = supervisor.New(supervisor.Config[feederID, *feeder]{Changed: c.Replica.Reconfigured, Rest: lookEvery, Wanted: e.wanted, Start: e.start})
	return e
}

// Run feeds while this node leads the shard: until ctx ends. It may be called again when it has returned.
func (e *Feeding) Run(ctx context.Context) {
	defer clock.Beside(ctx, e.changes.run)()
	e.feeders.Run(ctx)
}

// wanted lists the feeders of all generations.
func (e *Feeding) wanted() (list []feederID) {
	for _, g := range e.c.Replica.State().Generations() {
		for outlet := range g.Feeders() {
			list = append(list, feederID{g.ID, outlet})
		}
	}
	return list
}

func (e *Feeding) start(ctx context.Context, id feederID) (*feeder, func()) {
	g := id.in(e.c.Replica.State())
	if g == nil {
		return nil, nil
	}
	f := e.newFeeder(id, g)
	return f, func() { f.run(ctx) }
}
