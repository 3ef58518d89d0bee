package router

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/flush"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

const (
	// AskWithin is how long a read waits for the workers to say what they hold. A node that takes longer is not asked again until
	// it has answered.
	AskWithin = 10 * time.Millisecond
	// MaxAsked bounds the demands in one request. Further ones are not sent.
	MaxAsked = 256
	// maxAskedKeys bounds the bytes of one demand's keys in a request. One with more asks for all keys.
	maxAskedKeys = 4 << 10
	// maxAskedSources bounds the sources of one demand in a request. One with more names some of them, and others the next time.
	maxAskedSources = 16
)

// Worker is what reads ask of a node's worker.
type Worker interface {
	// Demand answers a demand by keys with the offsets at which the shard has their records. It does not wait for other demands.
	Demand(context.Context, flush.Demand) flush.Offsets
}

// SetWorker sets this node's worker.
func (r *Router) SetWorker(w Worker) { r.worker.Store(&w) }

// DemandHere passes a demand to this node's worker; see Worker. A watch also goes to the node's replicas, since it may read a follower.
// The leaders among those tell the other regions of this region's readers.
func (r *Router) DemandHere(ctx context.Context, d flush.Demand) flush.Offsets {
	if d.Lasts() && !d.Remote {
		for _, here := range r.o.Local.All() {
			if d.Shard != flush.AllShards && d.Shard != int(here.Shard()) {
				continue
			}
			if d.Watch {
				here.Watch(flush.WatchedFor)
			}
			if r.o.TellRegions != nil {
				r.o.TellRegions(here.Shard(), d.Generation)
			}
		}
	}
	if worker := r.worker.Load(); worker != nil {
		return (*worker).Demand(ctx, d)
	}
	return nil
}

// Demanded is a demand that is on its way to the region's workers.
type Demanded struct {
	router *Router
	demand flush.Demand
	since  time.Time
	places []place
}

// place is where a read stands in a request.
type place struct {
	request *request
	read    uint32
}

// Demand sends a demand to all workers of the region, unless it lasts and was just sent. It does not wait. This node's worker gets a
// demand by keys only in Wait, so that the caller can do other work while the other nodes answer.
func (r *Router) Demand(ctx context.Context, d flush.Demand) *Demanded {
	a := &Demanded{router: r, demand: d, since: time.Now()}
	if d.Follow && r.o.TellRegions == nil || d.Lasts() && !r.watches.isNew(d, a.since) {
		return a
	}
	read := toRead(d)
	for other := range r.others() {
		other.add(a.since, func(q *request) {
			if n := len(q.GetReads()); n < MaxAsked {
				q.Reads, a.places = append(q.Reads, read), append(a.places, place{q, uint32(n)})
			}
		})
	}
	if !d.ByKeys() {
		r.DemandHere(ctx, d)
	}
	return a
}

// FollowForPeer tells all workers of the region that another region reads a job's rows in a shard. It does not wait.
func (r *Router) FollowForPeer(ctx context.Context, id keyspace.ShardID, generation crdt.GenerationID) {
	r.Demand(ctx, flush.Demand{Generation: generation, Shard: int(id), Follow: true, Remote: true})
}

func toRead(d flush.Demand) *regionv1.UnflushedRequest_Read {
	read := &regionv1.UnflushedRequest_Read{Shard: uint32(max(d.Shard, 0)), AllShards: d.Shard == flush.AllShards, Generation: d.Generation[:],
		Watch: d.Watch, Follow: d.Follow, Remote: d.Remote, BulkUpTo: d.BulkUpTo}
	size := 0
	for _, k := range d.Keys {
		size += len(k)
	}
	if size <= maxAskedKeys {
		read.Keys = d.Keys
	}
	for s, offset := range d.Below {
		if len(read.Sources) < maxAskedSources {
			read.Sources, read.Offsets = append(read.Sources, crdt.AppendSource(nil, s)), append(read.Offsets, offset)
		}
	}
	return read
}

// watches are the lasting demands that this node has sent lately: every read is one.
type watches struct {
	mu    sync.Mutex
	since time.Time
	sent  map[watch]bool
}

type watch struct {
	generation     crdt.GenerationID
	shard          int
	follow, remote bool
}

// isNew reports whether a lasting demand is to be sent, and notes that it is.
func (w *watches) isNew(d flush.Demand, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.since) >= flush.WatchEvery/2 {
		w.since, w.sent = now, map[watch]bool{}
	}
	key := watch{d.Generation, d.Shard, d.Follow, d.Remote}
	was := w.sent[key]
	w.sent[key] = true
	return !was
}

// Wait returns the offsets at which the shard has the records of the keys. It leaves out workers that have not answered in time.
func (a *Demanded) Wait(ctx context.Context) flush.Offsets {
	ctx, cancel := context.WithDeadline(ctx, a.since.Add(AskWithin))
	defer cancel()
	all := flush.Offsets{}
	maps.Copy(all, a.router.DemandHere(ctx, a.demand))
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
