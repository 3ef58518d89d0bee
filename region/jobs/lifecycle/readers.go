package lifecycle

import (
	"context"
	"slices"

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

// ReadersOf returns the jobs that have a copy of a view's definition.
func ReadersOf(st *shard.State, job string) []catalog.Lineage {
	return lists.Filter(st.Catalog().Lineages(), func(other catalog.Lineage) bool {
		reader := st.Generation(other.Serving().ID)
		return reader != nil && slices.Contains(reader.Plan.Reads, job)
	})
}

// leftBehind returns the readers that would keep a view's old definition once a file serves.
func leftBehind(st *shard.State, to *plan.Plan, together []string) (jobs []string) {
	readers := ReadersOf(st, to.Name)
	if readers == nil {
		return nil
	}
	hasDefinition := definitionOf(to)
	if e, runs := st.Catalog().Serving(to.Name); runs && st.Generation(e.Generation) != nil && hasDefinition(st.Generation(e.Generation).Plan) {
		return nil
	}
	for _, l := range readers {
		follows := func(part catalog.Generation) bool {
			g := st.Generation(part.ID)
			if g == nil {
				return false
			}
			return !slices.Contains(g.Plan.Reads, to.Name) || hasDefinition(g.Plan)
		}
		replay, replays := l.Replay()
		if !slices.Contains(together, l.Job) && !follows(l.Serving()) && !(replays && follows(replay)) {
			jobs = append(jobs, l.Job)
		}
	}
	return jobs
}

// definitionOf returns what reports whether a job, which is a view's own or reads it, has the view as a plan defines it. Only their SQL can
// show that of a reader. So where either has none, a reader is taken to be behind once the view's meaning changes.
func definitionOf(view *plan.Plan) func(job *plan.Plan) bool {
	text := view.SourceMap().Text()
	defined := project.ViewOf(view.Name, text)
	return func(job *plan.Plan) bool {
		if text == "" || job.SourceMap().Text() == "" {
			return job.Name == view.Name && job.Meaning() == view.Meaning()
		}
		return project.ViewOf(job.Name, job.SourceMap().Text()).HasDefinitionOf(defined)
	}
}

// checkReaders refuses a switch to a file that would leave readers behind.
func (m *Manager) checkReaders(ctx context.Context, to *plan.Plan, in *watershedv1.SwitchRequest) error {
	behind := leftBehind(m.o.Router.State(0), to, in.GetTogether())
	if behind == nil || in.GetForce() {
		return nil
	}
	return router.WithReason(codes.FailedPrecondition, workflow.ReasonNeedsForce, "views that read %s would keep its old definition: %s. Give their files to the same "+
		"`watershed job apply --replace`, which `watershed job export` can write, or replay them with the new definition first. --force switches anyway",
		to.Name, m.o.Guard.VisibleJobs(ctx, behind))
}

// checkFormerReaders refuses a new job while others read a deleted view of its name, and would keep that one's definition. It is
// no part of a file's validation, since `job apply --replace` validates all files before it replaces the readers.
func (c Call) checkFormerReaders(ctx context.Context, j *plan.Plan) error {
	st := c.o.Router.State(0)
	if _, runs := st.Catalog().Serving(j.Name); runs || c.Pipes {
		return nil
	}
	behind := leftBehind(st, j, c.together)
	if behind == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "views that read the deleted job %s would keep its old definition: %s. Give their files to the same "+
		"`watershed job apply --replace`, delete them first, or choose another name", j.Name, c.o.Guard.VisibleJobs(ctx, behind))
}

// checkReadersOf is checkReaders for the generation that a request names. The switch itself refuses one that does not exist.
func (m *Manager) checkReadersOf(ctx context.Context, in *watershedv1.SwitchRequest) error {
	st := m.o.Router.State(0)
	l, _ := st.Catalog().Lineage(in.GetName())
	to, _ := lists.Find(l.Generations, func(g catalog.Generation) bool {
		return g.Label() == in.GetTo() || (in.GetUndo() && g.ID == l.Undo.Generation)
	})
	if g := st.Generation(to.ID); g != nil {
		return m.checkReaders(ctx, g.Plan, in)
	}
	return nil
}

// ViewOf returns the SQL of a running job, or nil if there is no such job.
func ViewOf(st *shard.State, name string) *project.View {
	e, _ := st.Catalog().Serving(name)
	g := st.Generation(e.Generation)
	if g == nil {
		return nil
	}
	return project.ViewOf(name, g.Plan.SourceMap().Text())
}
