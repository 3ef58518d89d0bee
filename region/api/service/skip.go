package service

import (
	"bytes"
	"context"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/shard"
)

// haltedAt says that a source has halted, and how it goes on. It quotes nothing of the record.
func haltedAt(job string, s crdt.Source, offset int64) string {
	return fmt.Sprintf("the job can't apply the record at offset %d: change the job, or run `watershed source skip %s --job %s --offset %[1]d`", offset, s, job)
}

// Skip implements the service.
func (s lifecycleService) Skip(ctx context.Context, in *watershedv1.SkipRequest) (*watershedv1.SkipResponse, error) {
	ref, err := lifecycle.Call{Manager: s.Jobs}.FindJob(ctx, in.GetName())
	if err != nil {
		return nil, err
	}
	id, state := ref.Generation.ID, s.o.Router.State(0)
	source, ok := sourceNamed(state.Generation(id), in.GetSource())
	if !ok {
		return nil, status.Errorf(codes.NotFound, "job %s does not read %.300q; expected REGION/TOPIC/PARTITION, as `watershed source show` lists it", ref.Name(), in.GetSource())
	}
	if in.GetOffset() < 0 || in.GetOffset() >= state.Catalog().SkipsBelow(id, source) {
		if err := s.checkHalted(ctx, ref, source, in.GetOffset()); err != nil {
			return nil, err
		}
	}
	missing, err := s.Workflows.Skip(ctx, id, source, in.GetOffset())
	if err != nil {
		return nil, err
	}
	return &watershedv1.SkipResponse{Missing: missing}, nil
}

// sourceNamed finds a source of a generation, which may be nil.
func sourceNamed(g *shard.Generation, name string) (crdt.Source, bool) {
	if g == nil {
		return crdt.Source{}, false
	}
	for _, origin := range g.Origins() {
		for at := range g.Sources(origin) {
			if at.Source.String() == name {
				return at.Source, true
			}
		}
	}
	return crdt.Source{}, false
}

// checkHalted fails unless a skip would let a source go on. It also fails for an offset that no record has yet, since a mistyped
// one would skip whatever comes.
func (s lifecycleService) checkHalted(ctx context.Context, ref lifecycle.Ref, source crdt.Source, offset int64) error {
	at, err := s.findHalt(ctx, ref.Generation.ID, source)
	switch {
	case err != nil:
		return err
	case at == nil:
		return status.Errorf(codes.FailedPrecondition, "no region reports that job %s has stopped at a record of %s: `watershed source show %[2]s` says what it does", ref.Name(), source)
	case offset < at.GetHalt().GetOffset():
		return status.Errorf(codes.FailedPrecondition, "job %s has stopped at a later record of %s, at offset %d", ref.Name(), source, at.GetHalt().GetOffset())
	case offset > at.GetHalt().GetOffset() && offset >= at.GetLogEnd():
		return status.Errorf(codes.FailedPrecondition, "%s has no record at offset %d yet, and only records that exist can be skipped: the last known one is at offset %d",
			source, offset, max(at.GetLogEnd()-1, at.GetHalt().GetOffset()))
	}
	return nil
}

// findHalt asks all regions for the first halt of any of a generation's inputs in the log of a source. It returns nil if there is none.
func (s lifecycleService) findHalt(ctx context.Context, id crdt.GenerationID, source crdt.Source) (first *watershedv1.JobSource, _ error) {
	halted := func(x *watershedv1.JobSource) bool {
		p := x.GetPoint()
		return x.GetHalt() != nil && p.GetRegion() == string(source.Region) && p.GetTopic() == source.Topic &&
			p.GetPartition() == source.Partition && p.GetIncarnation() == source.Incarnation
	}
	all, err := clusterService{Server: s.Server, Runner: s.Workflows}.Sources(ctx, &watershedv1.SourcesRequest{})
	for _, region := range all.GetRegions() {
		j, _ := lists.Find(region.GetJobs(), func(j *watershedv1.Job) bool { return bytes.Equal(j.GetGeneration(), id[:]) })
		for _, x := range lists.Filter(j.GetSources(), halted) {
			if first == nil || x.GetHalt().GetOffset() < first.GetHalt().GetOffset() {
				first = x
			}
		}
	}
	return first, err
}
