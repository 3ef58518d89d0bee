package service

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob/project"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// addDependencies adds the views that a job reads, and those that read it.
func addDependencies(out *watershedv1.Job, st *shard.State, l catalog.Lineage) {
	reg, g := st.Catalog(), st.Generation(l.Serving().ID)
	if g == nil {
		return
	}
	if upstream, live := reg.LiveEntry(l.Upstream); live {
		warn(out, "it is still copying the state of "+reg.LineageOf(upstream).Job+", and may lack rows until every region has done so")
	} else if l.Copying() {
		warn(out, "the job whose state it was copying is lost, so it may lack rows: delete it, and apply it again")
	}
	out.Reads = readsOf(st, l)
	readers := readersOf(st, l.Job)
	if readers == nil {
		return
	}
	own := viewOf(st, l.Job)
	for _, other := range readers {
		if reader := viewOf(st, other.Job); slices.Contains(reader.Reads(), l.Job) {
			out.ReadBy = append(out.ReadBy, &watershedv1.Dependency{Job: other.Job, State: dependencyState(reader, own)})
		}
	}
}

// readsOf returns the views that a job reads.
func readsOf(st *shard.State, l catalog.Lineage) []*watershedv1.Dependency {
	if g := st.Generation(l.Serving().ID); g == nil || g.Plan.SourceMap().Upstreams() == nil {
		return nil
	}
	own := viewOf(st, l.Job)
	return lists.Map(own.Reads(), func(name string) *watershedv1.Dependency {
		return &watershedv1.Dependency{Job: name, State: dependencyState(own, viewOf(st, name))}
	})
}

// readersOf returns the jobs that have a copy of a view's definition.
func readersOf(st *shard.State, job string) []catalog.Lineage {
	return lists.Filter(st.Catalog().Lineages(), func(other catalog.Lineage) bool {
		reader := st.Generation(other.Serving().ID)
		return reader != nil && slices.Contains(reader.Plan.SourceMap().Upstreams(), job)
	})
}

// leftBehind returns the readers that would keep a view's old definition once a file serves.
func leftBehind(st *shard.State, to *plan.Plan, together []string) (jobs []string) {
	readers := readersOf(st, to.Name)
	if readers == nil {
		return nil
	}
	next := project.ViewOf(to.Name, to.SourceMap().Text())
	if serving := viewOf(st, to.Name); serving != nil && serving.HasDefinitionOf(next) {
		return nil
	}
	for _, l := range readers {
		follows := func(part catalog.Generation) bool {
			g := st.Generation(part.ID)
			if g == nil {
				return false
			}
			m := g.Plan.SourceMap()
			return !slices.Contains(m.Upstreams(), to.Name) || project.ViewOf(l.Job, m.Text()).HasDefinitionOf(next)
		}
		replay, replays := l.Replay()
		if !slices.Contains(together, l.Job) && !follows(l.Serving()) && !(replays && follows(replay)) {
			jobs = append(jobs, l.Job)
		}
	}
	return jobs
}

// checkReaders refuses a switch to a file that would leave readers behind.
func (s *Server) checkReaders(ctx context.Context, to *plan.Plan, in *watershedv1.SwitchRequest) error {
	behind := leftBehind(s.o.Router.State(0), to, in.GetTogether())
	if behind == nil || in.GetForce() {
		return nil
	}
	return router.WithReason(codes.FailedPrecondition, workflow.ReasonNeedsForce, "views that read %s would keep its old definition: %s. Give their files to the same "+
		"`watershed job apply --replace`, which `watershed job export` can write, or replay them with the new definition first. --force switches anyway",
		to.Name, s.visibleJobs(ctx, behind))
}

// checkFormerReaders refuses a new job while others read a deleted view of its name, and would keep that one's definition. It is
// no part of a file's validation, since `job apply --replace` validates all files before it replaces the readers.
func (s jobService) checkFormerReaders(ctx context.Context, j *plan.Plan) error {
	st := s.o.Router.State(0)
	if _, runs := st.Catalog().Serving(j.Name); runs || s.pipes {
		return nil
	}
	behind := leftBehind(st, j, s.together)
	if behind == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "views that read the deleted job %s would keep its old definition: %s. Give their files to the same "+
		"`watershed job apply --replace`, delete them first, or choose another name", j.Name, s.visibleJobs(ctx, behind))
}

// visibleJobs names those of some jobs that the caller may see, and counts the others.
func (s *Server) visibleJobs(ctx context.Context, jobs []string) string {
	names := jobs
	if g := s.grantsOf(ctx); g != nil {
		names = lists.Filter(jobs, g.seesJob)
	}
	if hidden := len(jobs) - len(names); hidden > 0 {
		names = append(names, fmt.Sprintf("%d that you may not see", hidden))
	}
	return strings.Join(names, ", ")
}

// checkReadersOf is checkReaders for the generation that a request names. The switch itself refuses one that does not exist.
func (s *Server) checkReadersOf(ctx context.Context, in *watershedv1.SwitchRequest) error {
	st := s.o.Router.State(0)
	l, _ := st.Catalog().Lineage(in.GetName())
	to, _ := lists.Find(l.Generations, func(g catalog.Generation) bool {
		return g.Label() == in.GetTo() || (in.GetUndo() && g.ID == l.Undo.Generation)
	})
	if g := st.Generation(to.ID); g != nil {
		return s.checkReaders(ctx, g.Plan, in)
	}
	return nil
}

// viewOf returns the SQL of a running job, or nil if there is no such job.
func viewOf(st *shard.State, name string) *project.View {
	e, _ := st.Catalog().Serving(name)
	g := st.Generation(e.Generation)
	if g == nil {
		return nil
	}
	return project.ViewOf(name, g.Plan.SourceMap().Text())
}

func dependencyState(reader, upstream *project.View) string {
	switch {
	case upstream == nil:
		return "deleted"
	case reader.HasDefinitionOf(upstream):
		return "current"
	}
	return "changed"
}

// narrowReaders leaves out the readers of a job that are not the caller's.
func (g *grants) narrowReaders(j *watershedv1.Job) {
	j.ReadBy = lists.Filter(j.ReadBy, func(d *watershedv1.Dependency) bool { return g.seesJob(d.GetJob()) })
}
