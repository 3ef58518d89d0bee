// Package link connects a worker to its region. Calls to shards go through the node's router. The session with the coordinator
// goes over gRPC to the node that leads shard 0.
package link

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/worker"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// reportEvery is how often a worker reports to the coordinator.
	reportEvery = 500 * time.Millisecond
	// Pauses between two tries to open a session.
	firstPause = 50 * time.Millisecond
	maxPause   = time.Second
	// partWithin is how long a stopping worker waits for others to take over its sources.
	partWithin = 500 * time.Millisecond
)

// Link implements worker.Region. It is safe for concurrent use.
type Link struct {
	Deployment string
	Node       string // the worker's name
	Router     *router.Router
	Conns      *router.Conns // the caller closes it
	Logger     hclog.Logger
	// Functions returns the builds of the user functions that the worker can call, by signature. It may be nil.
	Functions func() map[string]string
}

var _ worker.Region = (*Link)(nil)

// Points returns a shard's points in a generation.
func (l *Link) Points(ctx context.Context, id int, g crdt.GenerationID) (worker.Progress, error) {
	at, err := l.Router.Points(ctx, keyspace.ShardID(id), g)
	return worker.Progress{Points: at.Points, Known: at.Known, Ahead: at.Ahead, Idle: at.Idle, Horizon: at.Horizon}, err
}

// Horizon returns a shard's horizon, according to this node's copy of the shard.
func (l *Link) Horizon(id int, g crdt.GenerationID) (int64, bool) {
	if st := l.Router.State(keyspace.ShardID(id)); st != nil {
		if found := st.Generation(g); found != nil {
			return found.Horizon, true
		}
	}
	return crdt.MinTime, false
}

// shards is what propose needs of a router.Router.
type shards interface {
	Propose(context.Context, keyspace.ShardID, shard.Command) (shard.Result, error)
	Points(context.Context, keyspace.ShardID, crdt.GenerationID) (router.Progress, error)
}

// propose fails with shard.ErrInvalid only if a later try can't succeed. Shards are raised one by one, so an Advance may be early.
func propose(ctx context.Context, to shards, id keyspace.ShardID, c *shard.Advance) (shard.Result, error) {
	res, err := to.Propose(ctx, id, c)
	if !errors.Is(err, shard.ErrInvalid) {
		return res, err
	}
	at, err := to.Points(ctx, id, c.Generation) // a new leader has applied its raise when it tells its points
	if err != nil {
		return res, err
	}
	if needs := shard.FormatOf(c); at.Format < needs {
		return res, fmt.Errorf("shard %d is still in format %d: finish the upgrade with `watershed upgrade --to %d`", id, at.Format, needs)
	}
	return to.Propose(ctx, id, c)
}

// Advance makes a shard apply a.
func (l *Link) Advance(ctx context.Context, id int, a *crdt.Advance) (worker.Reply, []crdt.Source, error) {
	res, err := propose(ctx, l.Router, keyspace.ShardID(id), &shard.Advance{Advance: *a})
	switch {
	case errors.Is(err, group.ErrTooLarge):
		return 0, nil, fmt.Errorf("%w: %w", worker.ErrTooLarge, err)
	case errors.Is(err, shard.ErrInvalid), errors.Is(err, shard.ErrCommand):
		return 0, nil, fmt.Errorf("%w: %w", worker.ErrInvalid, err)
	case err != nil:
		return 0, nil, err
	}
	switch res.Code {
	case shard.Applied, shard.Duplicate:
		return worker.Accepted, nil, nil
	case shard.Mismatch:
		return worker.Misfit, res.Sources, nil
	}
	return worker.Refused, nil, nil
}

// Idle flags sources as idle if the shard is at their marks.
func (l *Link) Idle(ctx context.Context, id int, g crdt.GenerationID, at map[crdt.Source]crdt.Mark, through int64) (bool, error) {
	if st := l.Router.State(keyspace.ShardID(id)); st != nil && holds(st.Generation(g), at) && (through == 0 || !st.Generation(g).AwaitsClock()) {
		return true, nil
	}
	c := idle(g, at, true)
	c.Through = through
	res, err := l.Router.Propose(ctx, keyspace.ShardID(id), c)
	if err != nil {
		return false, err
	}
	return res.Code.Accepted(), nil
}

// Awake removes idle flags. It always asks the shard's leader: this node's copy may lag behind a flag.
func (l *Link) Awake(ctx context.Context, id int, g crdt.GenerationID, at map[crdt.Source]crdt.Mark) error {
	_, err := l.Router.Propose(ctx, keyspace.ShardID(id), idle(g, at, false))
	return err
}

func idle(g crdt.GenerationID, at map[crdt.Source]crdt.Mark, flag bool) *shard.Idle {
	c := &shard.Idle{Generation: g, Idle: flag}
	for s, m := range at {
		c.Sources = append(c.Sources, shard.SourceMark{Source: s, Mark: m})
	}
	slices.SortFunc(c.Sources, func(a, b shard.SourceMark) int { return crdt.CompareSources(a.Source, b.Source) })
	return c
}

// holds reports whether this node's copy of a shard has all the flags already. Workers send them again and again.
func holds(g *shard.Generation, at map[crdt.Source]crdt.Mark) bool {
	if g == nil {
		return false
	}
	held := 0
	for _, origin := range g.Origins() {
		for st := range g.Sources(origin) {
			if m, asked := at[st.Source]; asked && st.Idle && st.Point.Mark() == m {
				held++
			}
		}
	}
	return held == len(at)
}

// Session keeps up the session with the coordinator until ctx ends, and then gives back the worker's sources. Without a
// session, the worker continues with its last assignment: no result depends on which worker reads a source.
func (l *Link) Session(ctx context.Context, report func() []worker.Report, take func([]worker.Assigned)) error {
	backoff, hint := clock.Backoff{First: firstPause, Last: maxPause}, ""
	for ctx.Err() == nil {
		began := time.Now()
		err := l.session(ctx, hint, report, take)
		if ctx.Err() != nil {
			break
		}
		l.Logger.Debug("no session with the coordinator", "error", err)
		if hint = ""; err != nil {
			if d := router.Detail(err); d != nil {
				hint = d.GetLeader()
			}
		}
		if time.Since(began) > maxPause {
			backoff.Reset()
		}
		backoff.Sleep(ctx)
	}
	return nil
}

func (l *Link) session(ctx context.Context, address string, report func() []worker.Report,
	take func([]worker.Assigned)) error {
	streaming, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(partWithin, cancel) })()
	if address == "" {
		leader, ok := l.Router.Leader(0)
		if !ok {
			return errors.New("can't connect to the task coordinator: shard 0 currently has no Raft leader. The connection is retried automatically")
		}
		address = leader.GRPC
	}
	conn, err := l.Conns.To(l.Router.NodeAt(address), address)
	if err != nil {
		return err
	}
	stream, err := regionv1.NewCoordinatorServiceClient(conn).Work(streaming, router.OneWay{})
	if err != nil {
		return err
	}
	assignments, failed := make(chan *regionv1.Assignment), make(chan error, 1)
	go receive(streaming, stream, assignments, failed)
	var revision uint64
	for {
		if err := l.sendReports(stream, revision, report()); err != nil {
			return errors.Join(err, ended(assignments, failed))
		}
		select {
		case <-clock.At(reportEvery):
		case <-ctx.Done(): // the coordinator learns that this worker ends, and closes the session when others have its sources
			return errors.Join(stream.CloseSend(), ended(assignments, failed))
		case err := <-failed:
			return err
		case a := <-assignments:
			jobs, err := decode(a)
			if err != nil {
				return fmt.Errorf("assignment %d: %w", a.GetRevision(), err)
			}
			revision = a.GetRevision()
			take(jobs)
		}
	}
}

// ended returns the error that ended a stream. receive reports it after the assignments that it still holds.
func ended(assignments <-chan *regionv1.Assignment, failed <-chan error) error {
	for {
		select {
		case <-assignments:
		case err := <-failed:
			return err
		}
	}
}

// receive passes on the coordinator's assignments, each when all its parts have come, until the stream ends.
func receive(ctx context.Context, stream grpc.BidiStreamingClient[regionv1.WorkerReport, regionv1.Assignment],
	assignments chan<- *regionv1.Assignment, failed chan<- error) {
	var jobs []*regionv1.JobAssignment
	for {
		a, err := stream.Recv()
		if err != nil {
			failed <- err
			return
		}
		if jobs = append(jobs, a.GetJobs()...); a.GetMore() {
			continue
		}
		a.Jobs, jobs = jobs, nil
		select {
		case assignments <- a:
		case <-ctx.Done():
			failed <- ctx.Err()
			return
		}
	}
}

// reportSources bounds the sources in one message. The coordinator takes each source's report by itself.
const reportSources = 1 << 10

// sendReports sends the reports, in one message at least.
func (l *Link) sendReports(stream grpc.BidiStreamingClient[regionv1.WorkerReport, regionv1.Assignment], revision uint64, reports []worker.Report) error {
	for {
		n := min(len(reports), reportSources)
		if err := stream.Send(l.encode(revision, reports[:n])); err != nil || n == len(reports) {
			return err
		}
		reports = reports[n:]
	}
}

func (l *Link) encode(revision uint64, reports []worker.Report) *regionv1.WorkerReport {
	m := &regionv1.WorkerReport{Deployment: l.Deployment, Worker: l.Node, Revision: revision, TellsFunctions: l.Functions != nil, TakesParts: true}
	if l.Functions != nil {
		for signature, build := range l.Functions() {
			m.Functions = append(m.Functions, &regionv1.WorkerFunction{Signature: signature, Build: build})
		}
	}
	for _, r := range reports {
		m.Sources = append(m.Sources, &regionv1.SourceReport{Generation: r.Generation[:],
			Source: crdt.AppendSource(nil, r.Source), LogEnd: r.LogEnd, Idle: r.Idle, Reads: r.Reads, Offset: r.Offset, Read: r.Read, Waits: strings.ToValidUTF8(r.Waits, ""),
			Suspect: r.Suspect, Unanswered: r.Unanswered, Answered: r.Answered,
			Fails: r.Fails, Halt: haltOf(r), LeftOut: lists.Map(r.Omitted, leftOut), Sight: fieldStats(r.FieldStats),
			Stopped: strings.ToValidUTF8(r.Stopped[:min(len(r.Stopped), shard.MaxReason)], ""), StopCause: string(r.Cause)})
	}
	return m
}

func haltOf(r worker.Report) *watershedv1.Halt {
	if r.Halt == nil {
		return nil
	}
	return &watershedv1.Halt{Offset: r.Halt.Offset, Reason: r.Halt.Reason}
}

// maxSuspicions bounds those of one source, so that a report of thousands stays small.
const maxSuspicions = 8

func fieldStats(s worker.FieldStats) *regionv1.Sight {
	if s.Records == 0 {
		return nil
	}
	out := &regionv1.Sight{Records: s.Records, Whole: s.Whole}
	for _, x := range s.Suspicions[:min(len(s.Suspicions), maxSuspicions)] {
		out.Suspicions = append(out.Suspicions, &regionv1.Suspicion{What: strings.ToValidUTF8(x.What, "?"), Hint: x.Hint, Proved: x.Proved})
	}
	return out
}

func leftOut(o worker.Omission) *watershedv1.LeftOut {
	return &watershedv1.LeftOut{Outcome: o.Outcome.String(), Offset: o.Offset, Reason: o.Reason, ReadMs: o.Read.UnixMilli()}
}

// decode splits an assignment into the work on each region's sources.
func decode(a *regionv1.Assignment) ([]worker.Assigned, error) {
	var out []worker.Assigned
	for _, j := range a.GetJobs() {
		w := worker.Assigned{Name: j.GetName(), File: j.GetFile(), Suffix: j.GetSuffix(), Upstream: map[crdt.Source][]worker.Upstream{},
			Passed: map[crdt.Source][]int64{}, Start: j.StartMs, Sides: decodeSides(j), Format: j.GetFormat()}
		w.Stops, w.Skips = map[crdt.Source]int64{}, map[crdt.Source]int64{}
		for _, p := range j.GetPinned() {
			w.Pinned = append(w.Pinned, job.Pinned{Name: p.GetName(), Version: uint16(p.GetVersion())})
		}
		if err := setPredecessor(&w, j.GetAncestors()); err != nil {
			return nil, err
		}
		groups, read := map[crdt.RegionID][]worker.Source{}, map[crdt.Source]worker.EmptyRange{}
		rates := map[crdt.RegionID]float64{}
		if copy(w.Generation[:], j.GetGeneration()) != len(w.Generation) {
			return nil, errors.New("malformed generation")
		}
		for _, s := range j.GetSources() {
			id, err := crdt.DecodeSource(s.GetSource())
			if err != nil {
				return nil, err
			}
			first, err := crdt.DecodePoint(s.GetFirst())
			if err != nil {
				return nil, fmt.Errorf("read the starting offset of %s: %w", id, err)
			}
			var topic log.TopicID
			if raw, err := hex.DecodeString(s.GetTopicId()); err == nil {
				copy(topic[:], raw)
			}
			groups[id.Region] = append(groups[id.Region], worker.Source{ID: id, First: first, Topic: topic})
			rates[id.Region] += s.GetRate()
			if from := s.GetSidesFrom(); from > 0 {
				w.Sides.From[id] = from
			}
			if below := s.GetSkipsBelow(); below > 0 {
				w.Skips[id] = below
			}
			if s.Stop != nil {
				w.Stops[id] = s.GetStop()
			}
			if len(s.GetPassed()) > 0 {
				w.Passed[id] = s.GetPassed()
			}
			for _, u := range s.GetUpstream() {
				w.Upstream[id] = append(w.Upstream[id], worker.Upstream{Pipe: u.GetPipe(), Through: u.GetThrough(),
					Partition: log.Partition{Topic: u.GetTopic(), Index: u.GetPartition()}})
			}
			if s.GetReadTo() > 0 {
				read[id] = worker.EmptyRange{From: s.GetReadFrom(), To: s.GetReadTo()}
			}
		}
		for _, region := range lists.SortedKeys(groups) {
			w.Origin, w.Sources, w.Read, w.Rate = region, groups[region], read, rates[region]
			out = append(out, w)
		}
	}
	return out, nil
}

// decodeSides returns a job's Sides, without the offsets of its sources.
func decodeSides(j *regionv1.JobAssignment) worker.Sides {
	sides := worker.Sides{NameGeneration: j.GetNamesGeneration(), Muted: j.GetMuted(), From: map[crdt.Source]int64{}}
	if o := j.GetOriginal(); o != nil {
		sides.Original = &worker.Original{Suffix: o.GetSuffix(), Shards: int(o.GetShards())}
		copy(sides.Original.Generation[:], o.GetGeneration())
	}
	return sides
}

// setPredecessor decodes a generation's ancestors. An assignment comes again and again, and is seldom worth parsing their files.
func setPredecessor(w *worker.Assigned, encoded []byte) error {
	if len(encoded) == 0 {
		return nil
	}
	r := catalog.Reader{Reader: wire.Reader{B: encoded}}
	ancestors := r.Ancestors()
	if err := r.Done(); err != nil || len(ancestors) == 0 {
		return err
	}
	inForce := w.Format
	w.Cutover = ancestors[0].Cutover()
	w.Predecessor = func() (*plan.Predecessor, error) { return catalog.Predecessor(inForce, ancestors) }
	return nil
}
