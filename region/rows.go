package region

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/flow/folding"
	"github.com/watershed-db/watershed/region/jobs/sharing"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/wan/absence"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// gatherScans is how long the read of a target waits for more shards. After a takeover, their first new rows go out meanwhile.
const gatherScans = 200 * time.Millisecond

// emission returns the sender of a shard's rows, nil if the node has no replica of it.
func (n *Node) emission(id keyspace.ShardID) *emission.Emission {
	found, _ := n.emissions.Load(id)
	rows, _ := found.(*emission.Emission)
	return rows
}

// newEmission returns the sender of a shard's rows, which works while this node leads the shard.
func (n *Node) newEmission(r *replica.Replica, p *peer.Shard) *emission.Emission {
	return emission.New(emission.Config{Replica: r, Sinks: taggingOpener{n}, Scans: n.scans, Others: p, Tell: r.SetBlocked, Sent: n.traceBatch(r.Shard()),
		AllJobs:  func() *shard.State { return n.env.Router.State(0) },
		Away:     func() []crdt.RegionID { return absence.Away(n.env.Router.State(0)) },
		AskOwner: n.server.AskOwner, Beginning: n.beginning, Pacer: n.env.Pacer, Gate: n.gate, Transactions: n.transactions,
		BatchMemory: n.batchMemory, CalendarMemory: n.caches,
		AwaitCatalog: func(ctx context.Context) error { return n.compareCatalogAgain(ctx, r) },
		AwaitRegion:  n.server.AwaitRegion, SinkMemory: n.bufferMemory, Logger: n.o.Logger, Metrics: n.emissionMetrics, Meter: n.env.Meter})
}

// beginning implements emission.Config.Beginning. It covers the ids of the topics, since one that was made anew begins at 0 again.
func (n *Node) beginning(id crdt.GenerationID) (sum uint64) {
	for _, d := range n.env.Router.State(0).Catalog().Decided(id) {
		sum = xxh3.HashSeed(d.AppendTo(nil), sum)
	}
	return sum
}

// taggingOpener completes the specs of outlets with what the node knows: the deployment's name, the job's tag, before any that the spec has,
// the generations that share the sink, and the memory for its buffers.
type taggingOpener struct{ n *Node }

// errNoEntry says that this node has not received the job's catalog entry yet, which has the name for the job's transactions.
var errNoEntry = errors.New("the job has not yet reached this node's copy of the catalog; this is temporary")

// Open implements emit.Opener.
func (s taggingOpener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	if err := s.complete(ctx, &spec); err != nil {
		return nil, err
	}
	outlet, err := s.n.o.Parts.Sinks.Open(ctx, spec)
	if err != nil {
		return nil, err
	}
	if err := s.checkResidency(spec); err != nil { // the node may have loaded the target since the first check
		outlet.Close()
		return nil, err
	}
	return outlet, nil
}

// Read implements emit.Readable.
func (s taggingOpener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	readable, ok := s.n.o.Parts.Sinks.(emit.Readable)
	if !ok {
		return nil, emit.ErrUnreadable
	}
	if err := s.complete(ctx, &spec); err != nil {
		return nil, err
	}
	return readable.Read(ctx, spec)
}

// catalogWith waits a moment for a generation's entry, since another shard may hear of a new job before this node's replica of shard 0.
func (s taggingOpener) catalogWith(ctx context.Context, id crdt.GenerationID) (*catalog.Catalog, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for range clock.Rounds(ctx, 10*time.Millisecond) {
		r := s.n.env.Router.State(0).Catalog()
		if _, known := r.Tag(id); known {
			return r, nil
		}
	}
	return nil, errNoEntry
}

// checkResidency refuses a target that the job's rows must not reach.
func (s taggingOpener) checkResidency(spec emit.Spec) error {
	if err := s.n.rules().CheckSinks(spec.Stage.Plan, spec.Sinks); err != nil {
		return fmt.Errorf("%w: %w", emission.ErrResidency, err)
	}
	return nil
}

// complete also checks the residency. Every outlet and every repair of the node begins here.
func (s taggingOpener) complete(ctx context.Context, spec *emit.Spec) error {
	if err := s.checkResidency(*spec); err != nil {
		return err
	}
	r, err := s.catalogWith(ctx, spec.Generation)
	if err != nil {
		return err
	}
	tag, _ := r.Tag(spec.Generation)
	id, outlet := spec.Generation, sinks.OutletOf(spec.Sinks[0])
	if spec.Tag == folding.RefusalsTag {
		outlet = plan.RefusalsOutlet
	}
	if sink, shared := r.LineageOf(catalog.Entry{Generation: id}).Sink(id, outlet); shared {
		began, _ := r.Tag(sink.Began) // its entry precedes that of id
		spec.Began, spec.BeganTag = sink.Began, began.Suffix()
	}
	if p := spec.Predecessor; p != nil {
		former, _ := r.Tag(p.Generation)
		spec.Predecessor = &emit.Writer{Generation: p.Generation, Tag: former.Suffix(), Shard: p.Shard}
	}
	spec.Siblings = func() []*plan.Stage {
		st := s.n.env.Router.State(0)
		return sharing.In(st, st.Catalog().LineageOf(catalog.Entry{Generation: id})).SinkSiblings(id, outlet)
	}
	spec.Deployment, spec.Tag = s.n.o.Config.Deployment, tag.Suffix()+spec.Tag
	spec.Memory = s.n.bufferMemory
	return nil
}
