package region

import (
	"context"
	"os"
	"time"

	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/trace"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/shard"
)

// openTraces makes the node's tracer, if its configuration asks for one.
func (n *Node) openTraces() (err error) {
	c := n.o.Config
	if c.Traces.Endpoint == "" {
		return nil
	}
	n.env.Tracer, err = trace.New(trace.Options{
		Endpoint: c.Traces.Endpoint, OneIn: c.Traces.Sample(), Deployment: c.Deployment, Region: c.RegionID(), Node: c.Node, Version: n.o.Version,
		Headers: os.Getenv(trace.HeadersVariable), Registerer: n.metrics.Node, Logger: n.o.Logger.Named("traces"),
	})
	return err
}

// exportTraces exports spans until ctx ends.
func (n *Node) exportTraces(ctx context.Context) error {
	if n.env.Tracer != nil {
		n.env.Tracer.Run(ctx)
	}
	return nil
}

// traceCommand tells the tracer of an Advance that was proposed here and applied.
func (n *Node) traceCommand(id keyspace.ShardID, c shard.Command, r shard.Result, took time.Duration) {
	a, ok := c.(*shard.Advance)
	if n.env.Tracer == nil || !ok || r.Code != shard.Applied {
		return
	}
	sends := false
	if here := n.local.Get(id); here != nil {
		st := here.State()
		g := st.Generation(a.Generation)
		sends = g != nil && st.EmitsAny(g)
	}
	n.env.Tracer.Committed(trace.Commit{Advance: &a.Advance, Shard: uint32(id), Index: r.Index, Took: took, Sends: sends})
}

// traceBatch returns the hook that reports a shard's batches of rows to the tracer, or nil without a tracer.
func (n *Node) traceBatch(id keyspace.ShardID) func(emission.Batch) {
	if n.env.Tracer == nil {
		return nil
	}
	return func(b emission.Batch) {
		sent := trace.Batch{
			Generation: b.Generation.ID, Shard: uint32(id), Index: b.Index, End: b.End, Rows: b.Rows, Of: len(b.Generation.Plan.Emit.Sinks), Began: b.Began,
		}
		for _, s := range b.Sinks {
			sent.Sinks = append(sent.Sinks, s.Kind()+" "+s.Target())
		}
		n.env.Tracer.Sent(sent)
	}
}
