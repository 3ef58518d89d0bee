package service

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// SetRate implements the service. It enters the rate even if this region has it already: the catalog's owner may have a later one.
func (s lifecycleService) SetRate(ctx context.Context, in *watershedv1.SetRateRequest) (*watershedv1.SetRateResponse, error) {
	rate := int64(catalog.Unlimited)
	if in.Rate != nil {
		if rate = in.GetRate(); rate < 0 {
			return nil, status.Errorf(codes.InvalidArgument, "invalid rate %d: expected a positive number of records per second, or 0 to pause", rate)
		}
	}
	out := &watershedv1.SetRateResponse{}
	l, err := s.Workflows.EditLineage(ctx, in.GetName(), func(l *catalog.Lineage, only *catalog.Generation) error {
		out.Changed = l.SetRate(only, rate)
		return nil
	})
	if err != nil {
		return nil, err
	}
	out.Lineage, out.Missing = lifecycle.LineageMessage(l), s.Workflows.AwaitLineage(ctx, l)
	for _, g := range l.Generations {
		for _, w := range s.o.Coordinator.RetentionWarnings(ctx, g.ID, true) {
			if !slices.Contains(out.Warnings, w) {
				out.Warnings = append(out.Warnings, w)
			}
		}
	}
	return out, nil
}

// pausesWithin bounds the wait for the logs of paused jobs. A node that has forwarded the call does not wait much longer.
const pausesWithin = time.Second

// addPauses says of the sources of paused generations why they wait, and how far this region's logs go: no worker reports that.
func (s *Server) addPauses(ctx context.Context, jobs ...*watershedv1.Job) {
	reg := s.o.Router.State(0).Catalog()
	paused := slices.DeleteFunc(slices.Clone(jobs), func(j *watershedv1.Job) bool {
		return len(j.GetSources()) == 0 || !reg.Paused(crdt.GenerationID(j.GetGeneration()))
	})
	if len(paused) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pausesWithin)
	defer cancel()
	addLogEnds(paused, s.o.Region, s.o.Coordinator.Reaches(ctx))
	for _, j := range paused {
		for _, src := range j.GetSources() {
			if !src.GetSealed() && src.GetStopped() == "" {
				src.Waits, src.Troubled = "it is paused", false
			}
		}
		if l, _ := reg.Lineage(j.GetName()); l.Prepared() {
			warn(j, "it waits for the other results of its file: if that lasts, apply the file again")
		}
		warn(j, s.o.Coordinator.RetentionWarnings(ctx, crdt.GenerationID(j.GetGeneration()), false)...)
	}
}
