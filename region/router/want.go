package router

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// wantWithin bounds the call that tells a node which records a reader waits for. If it fails, the next regular flush
// delivers them.
const wantWithin = 500 * time.Millisecond

// Wanted are the offsets below which somebody waits for the records of sources.
type Wanted = map[crdt.Source]int64

// Worker is what reads ask of a node's worker.
type Worker interface {
	// Want says that somebody waits until a shard has taken records. It must not block.
	Want(shard int, generation crdt.GenerationID, below Wanted)
	// Unflushed flushes the records of the keys that the worker holds, and returns the offsets at which the shard has them.
	Unflushed(ctx context.Context, shard int, generation crdt.GenerationID, keys [][]byte) Wanted
}

// SetWorker sets this node's worker.
func (r *Router) SetWorker(w Worker) { r.worker.Store(&w) }

// Wanted tells this node's worker that somebody waits until a shard has taken records.
func (r *Router) Wanted(id keyspace.ShardID, generation crdt.GenerationID, w Wanted) {
	if worker := r.worker.Load(); worker != nil {
		(*worker).Want(int(id), generation, w)
	}
}

// Want tells all workers of the region. It returns when they have heard of it, or ctx ends. A node that can't be reached, or is of a build
// that does not know the call, flushes as it would have anyway.
func (r *Router) Want(ctx context.Context, id keyspace.ShardID, generation crdt.GenerationID, w Wanted) {
	r.Wanted(id, generation, w)
	in := &regionv1.WantRequest{Deployment: r.o.Deployment, Shard: uint32(id), Generation: generation[:]}
	for s, offset := range w {
		in.Sources, in.Offsets = append(in.Sources, crdt.AppendSource(nil, s)), append(in.Offsets, offset)
	}
	ctx, cancel := context.WithTimeout(ctx, wantWithin)
	defer cancel()
	var all sync.WaitGroup
	for _, n := range r.Nodes() {
		if n.ID == r.o.Self {
			continue
		}
		if conn, err := r.o.Conns.To(n.GRPC); err == nil {
			all.Go(func() { _, _ = regionv1.NewShardServiceClient(conn).Want(ctx, in) })
		}
	}
	all.Wait()
}
