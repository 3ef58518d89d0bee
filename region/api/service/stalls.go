package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/answer"
	"github.com/watershed-db/watershed/region/api/read"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/stall"
	"github.com/watershed-db/watershed/region/jobs/lifecycle"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// stallsWithin bounds the wait for the stalls of other regions.
const stallsWithin = 1500 * time.Millisecond

// Show implements the service. Each region knows only its own stalls, so the node that the client has called asks the others.
func (s jobService) Show(ctx context.Context, in *watershedv1.ShowJobRequest) (*watershedv1.ShowJobResponse, error) {
	if in.GetOwnStalls() {
		return s.showToRegion(ctx, in)
	}
	if len(metadata.ValueFromIncomingContext(ctx, forwarded)) > 0 || in.GetFromShard() > 0 {
		return s.show(ctx, in)
	}
	elsewhere := make(chan *watershedv1.Job, 1)
	go func() { elsewhere <- s.stallsElsewhere(ctx, in.GetName()) }()
	out, err := s.show(ctx, in)
	if there := <-elsewhere; out.GetJob() != nil {
		addFindings(out.Job, there)
	}
	return out, err
}

// showToRegion answers another region. If this one has no sources of the job, only its coordinator knows why.
func (s jobService) showToRegion(ctx context.Context, in *watershedv1.ShowJobRequest) (out *watershedv1.ShowJobResponse, err error) {
	reg := s.o.Router.State(0).Catalog()
	if ref, known := lifecycle.RefTo(reg, in.GetName()); !known || len(reg.Decided(ref.Generation.ID)) > 0 {
		return s.ownStalls(ctx, in.GetName()), nil
	}
	err = s.atCoordinator(ctx, func(ctx context.Context, there watershedv1.JobServiceClient) error {
		if there == nil {
			out = s.ownStalls(ctx, in.GetName())
			return nil
		}
		out, err = there.Show(ctx, in)
		return err
	})
	return out, err
}

// ownStalls returns what only this region knows of a job. A job that is not known here has no stalls.
func (s jobService) ownStalls(ctx context.Context, name string) *watershedv1.ShowJobResponse {
	j := &watershedv1.Job{Name: name}
	if ref, known := lifecycle.RefTo(s.o.Router.State(0).Catalog(), name); known {
		ctx, cancel := answer.WithHalfTimeout(ctx, read.LeaderWithin)
		defer cancel()
		j.Regional = regionalOf(s.o.Router.State(0), ref.Entry)
		s.addStalls(ctx, ref.Generation.ID, j, false)
		warn(j, s.Reporter.takeoverWarnings(ref.Name())...)
		if warning, causes := s.o.Coordinator.ReadsNothing(ref.Generation.ID); warning != "" {
			warn(j, strings.Join(append([]string{warning}, causes...), "; "))
		}
	}
	return &watershedv1.ShowJobResponse{Job: j}
}

// addStalls asks the leaders of all shards for a generation's stalls and repairs. It warns of leaders that do not answer, and of rows
// that are left out. withWaits adds the errors that its rows wait for.
func (s *Server) addStalls(ctx context.Context, id crdt.GenerationID, j *watershedv1.Job, withWaits bool) {
	all := s.o.Router.ShardsOf(id).Trackers()
	answers, _ := s.atLeaders(ctx, id, all, true)
	var silent []string
	var unfit, overdue uint64
	var rejected []*regionv1.RejectedRows
	var leftOut []*regionv1.LeftOutRows
	for _, shardID := range all {
		answer := answers[shardID]
		if answer == nil {
			silent = append(silent, fmt.Sprint(shardID))
		}
		if why := answer.GetWaits(); why != "" && withWaits {
			warnQuoting(j, fmt.Sprintf("rows wait in shard %d: ", shardID), why)
		}
		j.Stalls = append(j.Stalls, answer.GetStalls()...)
		j.Repairs = append(j.Repairs, answer.GetRepairs()...)
		overdue += answer.GetOverdue()
		unfit += answer.GetUnfitTotals()
		rejected = append(rejected, answer.GetRejected()...)
		leftOut = append(leftOut, answer.GetLeftOut()...)
	}
	if silent != nil {
		warn(j, fmt.Sprintf("stalls can't be detected in %s: no leader answers for shards %s", s.o.Region, strings.Join(silent, ", ")))
	}
	warn(j, caveatWarnings(slices.Collect(maps.Values(answers)))...)
	if overdue > 0 {
		warn(j, fmt.Sprintf("deleted rows may be back: %d versions of a table's rows are older than deletes that %s had dropped "+
			"when they came; delete those rows again, or replay the job with a longer retention or ttl", overdue, s.o.Region))
	}
	if unfit > 0 {
		warn(j, fmt.Sprintf("keys that %s reads whole for each change, since their running totals don't fit in memory: %d; "+
			"raise memory, or count different values in two stages: one keyed by key and value, and one that counts its rows", s.o.Region, unfit))
	}
	j.Stalls = stall.Merge(j.Stalls)
	j.Repairs = mergeRepairs(j.Repairs)
	warnOfRejectedRows(j, s.o.Region, rejected)
	warnOfLeftOutRows(j, s.o.Router.State(0).Generation(id), s.o.Region, leftOut)
}

// stallsElsewhere returns the stalls of a job in the other regions, and warns of those that do not tell. It leaves out regions
// that count as unreachable: this region's own stalls name them.
func (s jobService) stallsElsewhere(ctx context.Context, name string) *watershedv1.Job {
	first, all := s.o.Router.Replica(0), &watershedv1.Job{}
	st := first.State()
	members := st.Members(first.Config())
	if ref, known := lifecycle.RefTo(st.Catalog(), name); known && st.Generation(ref.Generation.ID).Regional() {
		members = lists.Filter(members, st.Generation(ref.Generation.ID).Plan.Scope.RunsIn)
		warn(all, lostHomes(members, st.Unreachable)...)
	}
	others := lists.Filter(s.o.Others(), func(r config.Region) bool {
		id := crdt.RegionID(r.Name)
		return !r.Witness && slices.Contains(members, id) && !slices.Contains(st.Unreachable, id)
	})
	ctx, cancel := answer.WithHalfTimeout(ctx, stallsWithin)
	defer cancel()
	in := &watershedv1.ShowJobRequest{Name: name, OwnStalls: true}
	for i, answer := range workflow.Each(others, workflow.All, func(region config.Region) (out *watershedv1.ShowJobResponse, err error) {
		err = s.AtRegion(ctx, region.Name, func(ctx context.Context, there grpc.ClientConnInterface) error {
			out, err = s.call().Client(there).Show(ctx, in)
			return err
		})
		return out, err
	}) {
		if answer.Err != nil {
			warn(all, fmt.Sprintf("stalls can't be detected in %s: %v", others[i].Name, answer.Err))
			continue
		}
		addFindings(all, answer.Value.GetJob())
	}
	return all
}
