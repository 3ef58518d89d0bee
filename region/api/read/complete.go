package read

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/apivalue"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// reasonIncomplete is the ErrorDetail.reason of a complete read that could wait no longer.
	reasonIncomplete = "incomplete"
	// endsWithin bounds the wait for a region to say where its logs end. It is asked again after endsEvery.
	endsWithin = 2 * time.Second
	endsEvery  = time.Second
	// maxEndsOf bounds the topics of one such question.
	maxEndsOf = 1024
	// tellWithin is the most of a call's time that is kept for saying what it has waited for.
	tellWithin = 250 * time.Millisecond
)

// completeBy returns until when a read that begins now waits for the records that make it complete.
func completeBy(ctx context.Context, c *watershedv1.Completeness) time.Time {
	wait := ScanWithin
	if deadline, ok := ctx.Deadline(); ok {
		left := time.Until(deadline)
		wait = min(wait, left-min(left/10, tellWithin))
	}
	if ms := c.GetWaitMs(); ms > 0 && ms < wait.Milliseconds() {
		wait = time.Duration(ms) * time.Millisecond
	}
	return time.Now().Add(wait)
}

// completion is the wait of one complete read. Points only rise, so a linearizable read after it has all that it has seen.
type completion struct {
	*Server
	q       *query
	to      int64
	regions []*regionEnds
	pending []shardSegment
}

// shardSegment is one segment of a query in one shard.
type shardSegment struct {
	shard keyspace.ShardID
	*segment
}

// regionEnds is what a region has said of its logs since the call began.
type regionEnds struct {
	region crdt.RegionID
	ends   map[crdt.Source]int64 // by log; nil until it has answered
	silent string                // why it has not
	asked  time.Time
}

// awaitComplete returns when the shards have what a query's selection asks for in `complete`, or fails at a time.
func (s *Server) awaitComplete(ctx context.Context, q *query, by time.Time) error {
	in := q.scan.GetSelection().GetComplete()
	if in == nil {
		return nil
	}
	c, err := s.newCompletion(q, in)
	if err != nil {
		return err
	}
	waiting, cancel := context.WithDeadline(ctx, by)
	defer cancel()
	why := []string{"the shards have not answered"}
	for backoff := (clock.Backoff{First: 10 * time.Millisecond, Last: 200 * time.Millisecond}); ; {
		for _, p := range c.pending {
			s.demandWatch(ctx, p.shard, p.segment)
		}
		lacking, now := c.look(waiting)
		if len(c.pending) == 0 {
			return nil
		}
		if waiting.Err() == nil {
			why = now
		}
		if c.askEnds(waiting, lacking) {
			continue
		}
		if !clock.Sleep(waiting, backoff.Next()) {
			return router.WithReason(codes.DeadlineExceeded, reasonIncomplete, "not complete up to %s: %s", eventTime(c.to), strings.Join(why, "; "))
		}
		if v, err := s.view(ctx, q.scan.GetSelection().GetJob()); err != nil {
			return err
		} else if q.stage == nil && !bytes.Equal(v.id(), q.id()) {
			return errOtherTimeline
		}
	}
}

func (s *Server) newCompletion(q *query, in *watershedv1.Completeness) (*completion, error) {
	c := &completion{Server: s, q: q, to: in.GetToMs()}
	all := lists.Map(s.o.Workflows.Holders(), func(r config.Region) string { return r.Name })
	if q.serving().Regional() {
		all = []string{s.o.Region}
	}
	if other, ok := lists.Find(in.GetRegions(), func(name string) bool { return !slices.Contains(all, name) }); ok {
		return nil, status.Errorf(codes.InvalidArgument, "%.64q is not a region that stores data; expected one of %s", other, strings.Join(all, ", "))
	}
	for _, name := range all {
		if len(in.GetRegions()) == 0 || slices.Contains(in.GetRegions(), name) {
			c.regions = append(c.regions, &regionEnds{region: crdt.RegionID(name), silent: "has not said where its logs end"})
		}
	}
	for _, id := range q.shards {
		for _, x := range q.segments {
			c.pending = append(c.pending, shardSegment{id, x})
		}
	}
	return c, nil
}

// look asks the pending shards for their points, and keeps those that lack records. It returns the regions of these records, and
// one reason for each.
func (c *completion) look(ctx context.Context) (lacking []*regionEnds, why []string) {
	answers := workflow.Each(c.pending, AskAtOnce, func(p shardSegment) (router.Progress, error) {
		return c.o.Router.Points(ctx, p.shard, p.generation)
	})
	var pending []shardSegment
	for i, p := range c.pending {
		done := answers[i].Err == nil
		if !done && len(pending) == 0 {
			why = append(why, fmt.Sprintf("shard %d does not answer: %s", p.shard, status.Convert(c.o.Router.Status(answers[i].Err)).Message()))
		}
		for _, r := range c.regions {
			if answers[i].Err != nil {
				break
			}
			reason := p.lacks(c.to, r, answers[i].Value)
			if done = done && reason == ""; reason == "" || slices.Contains(lacking, r) {
				continue
			}
			if g, _ := c.q.lineage.Generation(p.generation); g.Rate == 0 {
				reason += ", and " + g.Label() + " is paused"
			} else {
				reason = g.NoteLimit(reason)
			}
			lacking, why = append(lacking, r), append(why, fmt.Sprintf("waiting for region %s: %s", r.region, reason))
		}
		if !done {
			pending = append(pending, p)
		}
	}
	c.pending = pending
	return lacking, why
}

// lacks says why a shard's answer may lack a region's records before a time, or returns "".
//
// A watermark alone proves that only once no such record can count any more. Until then the region must say where its logs end: an
// idle flag is old news, and records that are out of order may lie unread behind the watermark.
func (x *segment) lacks(to int64, r *regionEnds, at router.Progress) string {
	to = min(to, x.upTo)
	sources := lists.Filter(at.Points.Sources(), func(s crdt.Source) bool {
		s.Incarnation++
		_, superseded := at.Points[s]
		return s.Region == r.region && !superseded && !x.spec.Plan.Sources()[s.Input].Clock
	})
	for _, source := range sources {
		p := at.Points[source]
		if p.Watermark == crdt.MaxTime || isFinal(x.spec, x.lastEnd(to), p.Watermark) {
			continue
		}
		if x.records.endBy(source, p.Offset) {
			continue
		}
		end, told := r.ends[catalog.LogOf(source)]
		idle := slices.Contains(at.Idle, source)
		switch {
		case r.ends == nil:
			return fmt.Sprintf("source %s has %s, and the region %s", source, watermarkText(p.Watermark), r.silent)
		case !told:
			return fmt.Sprintf("source %s has stopped, or its log is gone", source)
		case p.Offset < end:
			return fmt.Sprintf("source %s is at offset %d of %d", source, p.Offset, end)
		case p.Watermark < to && !idle:
			return fmt.Sprintf("source %s has %s, and is not idle", source, watermarkText(p.Watermark))
		}
	}
	if r.ends == nil && len(sources) == 0 {
		return "no source of it is known, and it " + r.silent
	}
	for _, source := range slices.SortedFunc(maps.Keys(r.ends), crdt.CompareSources) {
		for i, in := range x.spec.Plan.Sources() {
			source.Input = uint16(i)
			if _, read := at.Points[source]; in.Topic == source.Topic && !read && !x.records.endBy(source, 0) {
				return fmt.Sprintf("source %s is not being read yet", source)
			}
		}
	}
	return ""
}

// lastEnd returns the end by which the segment's last window with a record before a time is judged.
func (x *segment) lastEnd(to int64) int64 {
	switch w := x.spec.Window; w.Kind {
	case keyspace.Global:
		return crdt.MaxTime
	case keyspace.Session:
		return to
	default:
		return min(lastBefore(w, to), x.upTo)
	}
}

// askEnds asks those of the regions that are due where their logs end. It reports whether it has asked any. A region is asked again
// because it learns only later that a log ends with transaction markers.
func (c *completion) askEnds(ctx context.Context, regions []*regionEnds) bool {
	due := lists.Filter(regions, func(r *regionEnds) bool { return time.Since(r.asked) >= endsEvery && ctx.Err() == nil })
	var topics []string
	for _, x := range c.q.segments {
		for _, in := range x.spec.Plan.Sources() {
			topics = append(topics, in.Topic)
		}
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	ctx, cancel := answer.WithHalfTimeout(ctx, endsWithin)
	defer cancel()
	var asking sync.WaitGroup
	for _, r := range due {
		asking.Go(func() {
			in := &watershedv1.SourcesRequest{Region: string(r.region), EndsOf: topics}
			if time.Now().UnixMilli() < c.to {
				r.silent = "may still get records, since that time is in the future"
			} else {
				r.hear(workflow.AtRegion(ctx, c.o.Workflows, in.Region, in, watershedv1.ClusterServiceClient.Sources, c.OwnEnds))
			}
			r.asked = time.Now()
		})
	}
	asking.Wait()
	return len(due) > 0
}

// hear notes a region's answer. Each answer covers all that the logs had when the call began, so the least end counts.
func (r *regionEnds) hear(told *watershedv1.SourcesResponse, err error) {
	switch of := told.GetRegions(); {
	case err != nil:
		r.silent = "does not say where its logs end: " + status.Convert(err).Message()
	case len(of) == 0 || of[0].GetEnds() == nil:
		r.silent = "runs a build that can't say where its logs end"
	default:
		ends := map[crdt.Source]int64{}
		for _, p := range of[0].GetEnds().GetLogs() {
			end, known := r.ends[apivalue.SourceOf(p)]
			if !known || p.GetOffset() < end {
				end = p.GetOffset()
			}
			ends[apivalue.SourceOf(p)] = end
		}
		r.ends = ends
	}
}

// OwnEnds answers a SourcesRequest with ends_of.
func (s *Server) OwnEnds(ctx context.Context, in *watershedv1.SourcesRequest) (*watershedv1.SourcesResponse, error) {
	if n := len(in.GetEndsOf()); n > maxEndsOf {
		return nil, status.Errorf(codes.InvalidArgument, "the request asks for the end offsets of %d topics, and the limit is %d", n, maxEndsOf)
	}
	if err := s.SyncCatalog(ctx, "which logs have stopped"); err != nil {
		return nil, err
	}
	ends, err := s.o.Coordinator.Ends(ctx, in.GetEndsOf())
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	out := &watershedv1.LogEnds{}
	for _, log := range slices.SortedFunc(maps.Keys(ends), crdt.CompareSources) {
		out.Logs = append(out.Logs, &watershedv1.SourcePoint{
			Region: string(log.Region), Topic: log.Topic, Partition: log.Partition, Incarnation: log.Incarnation, Offset: ends[log],
		})
	}
	return &watershedv1.SourcesResponse{Regions: []*watershedv1.RegionSources{{Region: s.o.Region, Ends: out}}}, nil
}

func eventTime(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }

func watermarkText(ms int64) string {
	if ms == crdt.MinTime {
		return "no watermark"
	}
	return "the watermark " + eventTime(ms)
}
