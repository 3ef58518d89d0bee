package router

import (
	"context"
	"maps"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

const (
	// AskWithin is how long a read waits for the workers to say what they hold. A node that takes longer is not asked again until
	// it has answered.
	AskWithin = 10 * time.Millisecond
	// MaxAsked bounds the reads in one request. Further reads don't ask.
	MaxAsked = 256
	// maxAskedKeys bounds the bytes of one read's keys in a request. A read with more asks for all keys.
	maxAskedKeys = 4 << 10
)

// UnflushedRequest is a question to all workers of the region: which records of some keys have they not flushed yet?
type UnflushedRequest struct {
	router *Router
	read   *regionv1.UnflushedRequest_Read
	since  time.Time
	places []place
}

// place is where a read stands in a request.
type place struct {
	request *request
	read    uint32
}

// Ask asks the region's workers to flush their records of the keys, which are sorted; none stands for all. It does not wait.
func (r *Router) Ask(id keyspace.ShardID, generation crdt.GenerationID, keys [][]byte) *UnflushedRequest {
	size := 0
	for _, k := range keys {
		size += len(k)
	}
	if size > maxAskedKeys {
		keys = nil
	}
	a := &UnflushedRequest{router: r, since: time.Now(), read: &regionv1.UnflushedRequest_Read{Shard: uint32(id), Generation: generation[:], Keys: keys}}
	for other := range r.others() {
		other.add(a.since, func(q *request) {
			if n := len(q.GetReads()); n < MaxAsked {
				q.Reads, a.places = append(q.Reads, a.read), append(a.places, place{q, uint32(n)})
			}
		})
	}
	return a
}

// Wait returns the offsets at which the shard has the records that workers hold. It leaves out workers that have not answered in time.
func (a *UnflushedRequest) Wait(ctx context.Context) Wanted {
	ctx, cancel := context.WithDeadline(ctx, a.since.Add(AskWithin))
	defer cancel()
	all := Wanted{}
	maps.Copy(all, a.router.Unflushed(ctx, keyspace.ShardID(a.read.GetShard()), crdt.GenerationID(a.read.GetGeneration()), a.read.GetKeys()))
	for _, p := range a.places {
		for _, f := range p.request.await(ctx).GetFlushes() {
			if f.GetRead() != p.read {
				continue
			}
			if s, err := crdt.DecodeSource(f.GetSource()); err == nil {
				all[s] = max(all[s], f.GetOffset())
			}
		}
	}
	return all
}

// Unflushed asks this node's worker; see Worker.
func (r *Router) Unflushed(ctx context.Context, id keyspace.ShardID, generation crdt.GenerationID, keys [][]byte) Wanted {
	if worker := r.worker.Load(); worker != nil {
		return (*worker).Unflushed(ctx, int(id), generation, keys)
	}
	return nil
}
