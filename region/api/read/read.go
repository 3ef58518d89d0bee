package read

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/timing"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

const (
	// LeaderWithin bounds the search for a shard's leader. Like SurelyWithin, it is extended while the shard is only busy: see Router.ReadAtLeader.
	LeaderWithin = timing.LeaderSearch
	// seenWithin bounds the wait for points that a client has seen.
	seenWithin = timing.ReadYourWrites
	// knownWithin bounds the wait for a job that this node does not know yet.
	knownWithin = 500 * time.Millisecond
	// busyAfter is how long a replica takes to apply a committed command before it counts as busy.
	busyAfter = 100 * time.Millisecond
	// SurelyWithin bounds the wait for everything that the region has acknowledged, before a node says that something does not
	// exist.
	SurelyWithin = time.Second
	// BatchRows bounds the rows in one message.
	BatchRows = 256
	// scanRows is about how many rows the batches of all shards of one scan have together. Each has at least leastBatchRows.
	scanRows       = 2048
	leastBatchRows = 16
	// leastBatchBytes is the same for their bytes, which are about one page together.
	leastBatchBytes = 32 << 10
)

// part is a piece of one shard's answer. The first part says what the answer reflects, the others hold rows in order.
type part struct {
	state *watershedv1.ShardState
	rows  []sortedRow
}

// Find waits a moment until look finds something in shard 0's state. A node that was away, or whose region has no majority,
// may not know about it. So Find says that it does not exist only if the state holds everything that the region has
// acknowledged.
func (s *Server) Find(ctx context.Context, what, name string, look func(*shard.State) bool) error {
	if s.o.Router.Replica(0).Await(ctx, knownWithin, look) == nil {
		return nil
	}
	if err := s.SyncCatalog(ctx, fmt.Sprintf("whether there is a %s %q", what, name)); err != nil {
		return err
	}
	if look(s.o.Router.State(0)) {
		return nil
	}
	return status.Errorf(codes.NotFound, "there is no %s %q", what, name)
}

// SyncCatalog returns when this node's replica of shard 0 holds everything that the region acknowledged before the call. If that
// can't be reached it fails with Unavailable, since this node can't answer the question.
func (s *Server) SyncCatalog(ctx context.Context, asked string) error {
	if err := s.o.Router.Patiently(ctx, 0, SurelyWithin, s.o.Workflows.Calls.CatchUp); err != nil {
		return status.Errorf(codes.Unavailable, "this node can't determine %s: %s", asked, status.Convert(s.o.Router.Status(err)).Message())
	}
	return nil
}

// awaitBusy is Await for a state that a busy shard may delay. within counts from when one of the delaying replicas was last
// busy, and the whole wait is at most router.BusyWithin. It counts rounds, not time: a round also lasts for as long as r stores a
// command, after which r no longer seems busy.
func (s *Server) awaitBusy(ctx context.Context, r *replica.Replica, within time.Duration, delaying []*replica.Replica, wanted func(*shard.State) bool) error {
	ctx, cancel := context.WithTimeout(ctx, router.BusyWithin)
	defer cancel()
	for idle := busyAfter; ; idle += busyAfter {
		lags := s.o.Router.WatchLag(r, delaying)
		err := r.Await(ctx, busyAfter, wanted)
		switch {
		case err == nil || ctx.Err() != nil:
			return err
		case lags():
			idle = 0
		case idle >= within:
			return err
		}
	}
}

// awaitJob waits for a replica to get something that a new or changed job needs. Any busy shard can delay that: the coordinator
// notifies the shards in rounds that wait for all of them, and a downstream stage is fed by all of them.
func (s *Server) awaitJob(ctx context.Context, r *replica.Replica, wanted func(*shard.State) bool) error {
	if wanted(r.State()) { // the usual case
		return nil
	}
	return s.awaitBusy(ctx, r, knownWithin, s.o.Router.Local().All(), wanted)
}

// awaitPoints waits until a shard has reached the points that a client has seen elsewhere, or knows to be in the logs. Workers
// flush what they have read up to there at once.
func (s *Server) awaitPoints(ctx context.Context, r *replica.Replica, q *query, x *segment) error {
	if len(x.seen) == 0 || x.stage > 0 {
		return nil
	}
	w := x.wanted(q.view, r.State().Members(r.Config()))
	reached := x.reaches(w)
	if reached(r.State()) {
		return nil
	}
	stop := clock.Beside(ctx, func(ctx context.Context) { s.demandRecords(ctx, r, x, w) })
	defer stop()
	var err error
	if q.sel.local { // another node's replica may be further
		err = r.Await(ctx, seenWithin, reached)
	} else {
		err = s.awaitBusy(ctx, r, seenWithin, []*replica.Replica{r}, reached)
	}
	if err != nil {
		return status.Errorf(codes.Unavailable, "shard %d has not yet caught up with the input offsets that the read requires, so its result would be stale: try again", r.Shard())
	}
	return nil
}

// readHere passes on a shard's answer from this node's replica. It keeps a snapshot until the last part is taken.
func (s *Server) readHere(ctx context.Context, r *replica.Replica, q *query, out func(part) error) (err error) {
	if r.Damage() != nil {
		return fmt.Errorf("shard %d: %w", r.Shard(), replica.ErrDamaged)
	}
	if _, err := s.awaitView(ctx, r, q.view); err != nil {
		return err
	}
	for _, x := range q.segments {
		if err := s.awaitPoints(ctx, r, q, x); err != nil {
			return err
		}
		if err := q.awaitCutOfPoints(ctx, r, x); err != nil {
			return err
		}
		s.awaitFed(ctx, r, x)
	}
	snap, err := snapshotAt(ctx, r, q.segments...)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, snap.Close()) }() // a status that is wrapped gets its code into its message
	if err := q.check(snap.State); err != nil {
		return err
	}
	for _, x := range q.segments {
		if err := cmp.Or(x.checkInput(x.in(snap.State)), checkFed(x.in(snap.State)), x.checkRetired(snap.State, q.view)); err != nil {
			return err
		}
	}
	if err := q.checkDropped(snap.State); err != nil {
		return err
	}
	state := q.reflects(snap.State, func(g *shard.StageView) *watershedv1.ShardState {
		return toAnswerState(r, s.o.Region, snap.State, g, q.sel.omitPoints)
	})
	state.CutId = q.cutIn(snap.State)
	if err := out(part{state: state}); err != nil {
		return err
	}
	return s.passRows(ctx, r.Shard(), snap, q, out)
}

// passRows passes on a snapshot's selected rows in batches, within the readers' share of the cores.
func (s *Server) passRows(ctx context.Context, id keyspace.ShardID, snap *shard.Snapshot, q *query, out func(part) error) error {
	meter := s.o.Readers.Meter(ctx)
	meter.Start()
	snap.Interrupt(meter.Check)
	most := min(max(scanRows/len(q.shards), leastBatchRows), BatchRows)
	mostBytes := max(answer.PageBytes/len(q.shards), leastBatchBytes)
	var found []sortedRow
	size := 0
	add := func(e sortedRow) error {
		found = append(found, e)
		size += len(e.row)
		if len(found) < most && size < mostBytes {
			return ctx.Err()
		}
		full := found
		found = make([]sortedRow, 0, len(full))
		size = 0
		meter.Stop()
		if err := out(part{rows: full}); err != nil {
			return err
		}
		return meter.Check()
	}
	held := s.gather()
	defer held.release()
	each, done := q.rank(held, add)
	encoder := encoder{query: q, shard: id}
	err := q.eachRow(snap, func(row *rows.Row, generation string) error {
		e, err := encoder.encode(row, generation)
		if err != nil {
			return err
		}
		return each(e)
	})
	if err != nil {
		return err
	}
	if err := done(); err != nil || len(found) == 0 {
		return err
	}
	return out(part{rows: found})
}

// eachRow calls each with a snapshot's selected rows in order, and with the names of their generations.
func (q *query) eachRow(snap *shard.Snapshot, each func(row *rows.Row, generation string) error) error {
	if len(q.segments) > 1 && q.segments[0].records != nil {
		return q.interleave(snap, each)
	}
	for _, x := range q.segments {
		name := generationName(snap.State, x.in(snap.State))
		if err := q.rowsOf(x, snap, func(row *rows.Row) error { return each(row, name) }); err != nil {
			return err
		}
	}
	return nil
}

func (q *query) rowsOf(x *segment, snap *shard.Snapshot, each func(*rows.Row) error) error {
	if q.wantsEdges() {
		return x.edges(snap, x.in(snap.State), each)
	}
	return x.rows(snap, x.in(snap.State), each)
}

// readShard passes on a shard's answer with the requested consistency, from any node that can give it.
func (s *Server) readShard(ctx context.Context, id keyspace.ShardID, q *query, out func(part) error) error {
	if q.sel.local {
		for _, x := range q.segments {
			s.demandWatch(ctx, id, x)
		}
		if here := s.o.Router.Replica(id); here != nil {
			return s.readHere(ctx, here, q, out)
		}
		return s.readRemote(ctx, id, q, out)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	remote, first, err := s.findLeader(ctx, id, q)
	switch {
	case err != nil:
		return s.o.Router.Status(err)
	case remote != nil:
		return q.relay(remote, first, out)
	}
	if here := s.o.Router.Replica(id); here != nil {
		return s.readHere(ctx, here, q, out)
	}
	return s.o.Router.Status(s.o.Router.Elsewhere(id))
}

// findLeader finds the shard's leader. If it is this node, its replica is then up to date. If not, it returns a stream from the
// leader, which lasts until ctx ends, and its first message.
func (s *Server) findLeader(ctx context.Context, id keyspace.ShardID, q *query) (
	stream grpc.ServerStreamingClient[regionv1.ReadResponse], first *regionv1.ReadResponse, err error,
) {
	ask := func(try context.Context, here *replica.Replica, there *grpc.ClientConn) error {
		stream = nil
		if here != nil {
			return s.prepareLinearizable(try, here, q, func() error { return here.LinearizableFor(try, group.TermProof{}) })
		}
		reading, stop := context.WithCancel(router.AttachTermProof(ctx, s.o.Router.Replica(id)))
		inTime := context.AfterFunc(try, stop)
		var err error
		stream, err = regionv1.NewShardServiceClient(there).Read(reading, &regionv1.ReadRequest{
			Deployment: s.o.Deployment, Shard: uint32(id), Scan: q.forwarded(),
		}, answer.TakesAny)
		if err == nil {
			first, err = stream.Recv()
		}
		if !inTime() && err == nil {
			err = fmt.Errorf("%w: %w", group.ErrUnavailable, try.Err())
		}
		if err != nil {
			stop()
			return err
		}
		context.AfterFunc(ctx, stop)
		return nil
	}
	err = s.o.Router.ReadAtLeader(ctx, id, LeaderWithin, ask)
	return stream, first, err
}

// relay passes on what another node reads. m is the first message.
func (q *query) relay(from grpc.ServerStreamingClient[regionv1.ReadResponse], m *regionv1.ReadResponse, out func(part) error) error {
	for !m.GetEnd() {
		if len(m.GetKeys()) != len(m.GetRows()) {
			return status.Error(codes.Internal, "internal error: another node's read response has different numbers of rows and keys")
		}
		p := part{state: m.GetState(), rows: make([]sortedRow, 0, len(m.GetRows()))}
		for i, r := range m.GetRows() {
			e, err := q.received(m.GetKeys()[i], r)
			if err != nil {
				return err
			}
			p.rows = append(p.rows, e)
		}
		if err := out(p); err != nil {
			return err
		}
		var err error
		if m, err = from.Recv(); errors.Is(err, io.EOF) {
			return status.Error(codes.Unavailable, "the shard's leader ended its response before all rows were sent: try again")
		} else if err != nil {
			return err
		}
	}
	return nil
}

// AskAtOnce is how many shards one call asks at the same time, since each may have to wait for a leader.
const AskAtOnce = 16
