package read

import (
	"context"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/flush"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// flushedWithin is how long a read waits for the records that workers flush for it. Then it answers without them.
const flushedWithin = 40 * time.Millisecond

// prepareLinearizable prepares the leader's replica for a linearizable read: check confirms that it has all that was acknowledged. Meanwhile the
// workers flush their records of the read's keys, and current waits a moment for those. Nothing but freshness depends on that. A read
// that names the records it needs, or reads closed windows or a later stage, does not ask. Every read makes the job followed, in all regions.
func (s *Server) prepareLinearizable(ctx context.Context, r *replica.Replica, q *query, check func() error) error {
	if len(q.sel.seen) > 0 || q.sel.closed || q.serving().Number() > 0 {
		s.demandFollow(ctx, r.Shard(), q)
		return check()
	}
	asked := lists.Map(q.segments, func(x *segment) *router.Demanded {
		d := flush.Demand{Generation: x.generation, Shard: int(r.Shard()), Keys: x.keys}
		if keys := x.spec.Keys(); keys.Named || keys.Dated || x.spec.Groups != nil { // workers know the keys of slots, which end with a record's name
			d.Keys = nil
		}
		return s.o.Router.Demand(ctx, d)
	})
	s.demandFollow(ctx, r.Shard(), q) // after the keys, so that those don't queue behind it
	if err := check(); err != nil {
		return err
	}
	for i, x := range q.segments {
		if w := asked[i].Wait(ctx); len(w) > 0 {
			came := r.Await(ctx, flushedWithin, x.reaches(w)) == nil
			s.waited.WithLabelValues(strconv.FormatBool(came)).Inc()
		}
	}
	return nil
}

// demandWatch tells the workers that somebody sees a segment in a shard without asking them.
func (s *Server) demandWatch(ctx context.Context, id keyspace.ShardID, x *segment) {
	s.o.Router.Demand(ctx, flush.Demand{Generation: x.generation, Shard: x.fedBy(id), Watch: true})
}

// demandFollow tells the workers of all regions that a query reads a shard.
func (s *Server) demandFollow(ctx context.Context, id keyspace.ShardID, q *query) {
	for _, x := range q.segments {
		s.o.Router.Demand(ctx, flush.Demand{Generation: x.generation, Shard: x.fedBy(id), Follow: true})
	}
}

// fedBy returns the flush.Demand.Shard whose records make the segment's rows in a shard. A later stage is fed by all shards.
func (x *segment) fedBy(id keyspace.ShardID) int {
	if x.stage > 0 {
		return flush.AllShards
	}
	return int(id)
}

// demandRecords tells the workers of the wanted records that a shard lacks, until ctx ends. It repeats that, since a demand may be lost.
func (s *Server) demandRecords(ctx context.Context, r *replica.Replica, x *segment, wanted flush.Offsets) {
	for backoff := (clock.Backoff{First: router.AskWithin, Last: 200 * time.Millisecond}); ; {
		lacking, st := flush.Offsets{}, r.State()
		for source, offset := range wanted {
			if !x.reaches(flush.Offsets{source: offset})(st) {
				lacking[source] = offset
			}
		}
		if len(lacking) > 0 {
			s.o.Router.Demand(ctx, flush.Demand{Generation: x.generation, Shard: int(r.Shard()), Below: lacking})
		}
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// demandOpenWindows tells a shard of a generation's first query. The read does not wait for that, since a local one needs no majority.
func (s *Server) demandOpenWindows(ctx context.Context, r *replica.Replica, id crdt.GenerationID) {
	if g := r.State().Generation(id); g == nil || g.Queried() || !g.Plan.WorksForQueries() {
		return
	}
	s.firstQueries.DoChan(string(id[:]), func() (any, error) { // after a failure, the next read tries again
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LeaderWithin)
		defer cancel()
		return s.o.Router.Propose(ctx, r.Shard(), shard.FirstQuery(id))
	})
}
