package service

import (
	"context"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// jobRef is what a name means: a job, for which its serving generation stands, or one generation.
type jobRef struct {
	lineage    catalog.Lineage
	generation catalog.Generation
	entry      catalog.Entry // the generation's
	only       bool          // the name means this generation alone
}

// refTo looks up the name of a job, of a pipe or of a generation.
func refTo(r *catalog.Catalog, name string) (jobRef, bool) {
	l, only, ok := r.Resolve(name)
	switch {
	case !ok:
		return jobRef{}, false
	case only != nil:
		return newRef(r, l, *only, true), true
	}
	return newRef(r, l, l.Serving(), false), true
}

func newRef(r *catalog.Catalog, l catalog.Lineage, g catalog.Generation, only bool) jobRef {
	e, _ := r.Job(g.Name)
	return jobRef{l, g, e, only}
}

// refsOf lists all jobs and pipes by name. With others it adds the generations that do not serve.
func refsOf(r *catalog.Catalog, others bool) (list []jobRef) {
	for _, l := range r.Lineages() {
		for _, g := range l.Generations {
			if serves := g.ID == l.Serving().ID; serves || others {
				list = append(list, newRef(r, l, g, !serves))
			}
		}
	}
	slices.SortFunc(list, func(a, b jobRef) int { return strings.Compare(a.name(), b.name()) })
	return list
}

// findJob is refTo for a name that this node may have yet to hear of.
func (s jobService) findJob(ctx context.Context, name string) (ref jobRef, err error) {
	err = s.reads.Find(ctx, s.kind(), name, func(st *shard.State) (ok bool) {
		ref, ok = refTo(st.Catalog(), name)
		return ok
	})
	return ref, err
}

// plain reports whether the job has its first generation alone. NAME-v1 is then no name that its user has seen.
func (r jobRef) plain() bool { return len(r.lineage.Generations) == 1 && r.generation.Number == 1 }

func (r jobRef) isPipe() bool { return job.PinsAPipe(r.entry.Pinned) }

func (r jobRef) name() string {
	if r.only {
		return r.generation.Label()
	}
	return r.lineage.Job
}

// stateOf returns what Generation.state says.
func stateOf(l catalog.Lineage, g catalog.Generation) string {
	replay, replays := l.Replay()
	replays = replays && replay.ID == g.ID
	replaced := g.ID != l.Serving().ID && !replays
	switch {
	case replaced && g.StoppedForGood():
		return "retired"
	case g.Rate == 0:
		return "paused"
	case replaced:
		return "replaced"
	case replays:
		return "replaying"
	}
	return "running"
}

// deleteGeneration deletes a generation that does not serve the next windows.
func (s jobService) deleteGeneration(ctx context.Context, name string, force bool) (*watershedv1.DeleteJobResponse, error) {
	l, err := s.Workflows.EditLineage(ctx, name, func(l *catalog.Lineage, only *catalog.Generation) error {
		switch {
		case only == nil:
			return status.Errorf(codes.Aborted, "nothing was deleted: the job changed during the deletion, and %s now names the whole job instead of one version of it. Check with `watershed job list`", name)
		case only.ID == l.Serving().ID:
			return status.Errorf(codes.FailedPrecondition, "can't delete version %s, which is currently serving job %s: first switch to another version with `watershed job switch`, or delete the whole job by its name", name, l.Job)
		case l.Rescale.Pending(): // the deletion cancels it
		case l.Rescaling() && !force:
			return status.Errorf(codes.FailedPrecondition, "job %s: %v", l.Job, l.ErrRescaling())
		case !force:
			if err := s.Workflows.CheckSent(ctx, *l, *only); err != nil {
				return err
			}
		}
		*l = l.Without(only.ID)
		return nil
	})
	switch {
	case status.Code(err) == codes.NotFound:
		return &watershedv1.DeleteJobResponse{}, nil
	case err != nil:
		return nil, err
	}
	return &watershedv1.DeleteJobResponse{Existed: true, Missing: s.Workflows.AwaitLineage(ctx, l)}, nil
}
