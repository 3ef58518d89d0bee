package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// missingFunctions returns which functions of a job no node of this region can call. If this node lacks one, it asks the
// coordinator, which knows what the others have.
func (c Call) missingFunctions(ctx context.Context, name string, j *plan.Plan) (f findings) {
	if !j.Scope.RunsIn(c.o.RegionID()) {
		return f
	}
	f = c.missingFunctionsHere(ctx, j)
	if j.Needs().Processor || f.uncallable == nil {
		return f // a fold runs wherever a shard is led
	}
	_ = c.o.Nodes.AtCoordinator(ctx, func(ctx context.Context, there grpc.ClientConnInterface) error { // without its answer, this node's is used
		if there == nil {
			return nil
		}
		answer, err := c.Client(there).Validate(ctx, &watershedv1.ValidateJobRequest{FileName: name, File: j.File, Replay: c.ForReplay})
		if err == nil && len(answer.GetProblems()) == 0 && len(answer.GetFindings().GetUncallable()) == 0 {
			f = findings{problems: f.problems}
		}
		return err
	})
	return f
}

// missingFunctionsHere returns which functions of a job this node can't call and knows no other node to have, and why; and whether it lacks a schema registry that the job needs.
func (m *Manager) missingFunctionsHere(ctx context.Context, j *plan.Plan) (f findings) {
	if c := m.o.Config; j.NeedsRegistry() && !c.Witness() && !c.HasSchemaRegistry() && c.Pulsar == nil {
		f.problems = append(f.problems, fmt.Sprintf("node %s of region %s has no schema registry, which the job needs: "+
			"add schema_registries to the configuration of every node, or --schema-registry to watershed dev", m.o.Node, m.o.Region))
	}
	for _, in := range j.Sources() {
		if in.Process == nil || m.o.Coordinator.Has(in.Process) {
			continue
		}
		err := errors.New("the node has no UDF servers: set `processors` in the node's configuration file")
		if m.o.Functions != nil {
			err = m.o.Functions(ctx, in.Process)
		}
		if err != nil {
			m.addUncallable(&f, in.Process.Call(), err)
		}
	}
	if err := m.checkFold(ctx, j); err != nil {
		m.addUncallable(&f, j.Fold.Call(), err)
	}
	return f
}

// callsAlready reports whether a job already runs with a file's functions. Only a function whose answers are recorded can change.
func (c Call) callsAlready(j *plan.Plan) bool {
	state := c.o.Router.State(0)
	live, runs := state.Catalog().Serving(j.Name)
	runs = runs && !c.ForReplay
	f := j.Sources()[0].Process
	if !runs || f == nil || !f.Recorded {
		return runs
	}
	g := state.Generation(live.Generation)
	if g == nil {
		return false
	}
	running := g.Plan.Sources()[0].Process
	return running != nil && running.Recorded && running.Signature() == f.Signature()
}

// missingFunctionsElsewhere asks a node of each other region whether it can call a job's functions: a region
// that can't would hold the windows of all.
func (c Call) missingFunctionsElsewhere(ctx context.Context, name string, j *plan.Plan) (f findings) {
	if c.callsAlready(j) || !j.Needs().Processor && !slices.ContainsFunc(j.Sources(), func(in plan.Input) bool { return in.Process != nil }) {
		return f
	}
	others := lists.Filter(c.o.Others(), func(r config.Region) bool { return !r.Witness && j.Scope.RunsIn(crdt.RegionID(r.Name)) })
	in := &watershedv1.ValidateJobRequest{FileName: name, File: j.File, Replay: c.ForReplay}
	for i, answer := range workflow.Each(others, workflow.All, func(region config.Region) (out *watershedv1.ValidateJobResponse, err error) {
		err = c.o.Workflows.Calls.AtRegion(ctx, region.Name, func(ctx context.Context, there grpc.ClientConnInterface) error {
			out, err = c.Client(there).Validate(ctx, in)
			return err
		})
		return out, err
	}) {
		if answer.Err != nil {
			f.problems = append(f.problems, fmt.Sprintf("region %s did not report whether it can call the job's functions: %v", others[i].Name, answer.Err))
		}
		if len(answer.Value.GetProblems()) > 0 {
			f.problems = append(f.problems, answer.Value.GetFindings().GetUncallable()...)
		}
		if answer.Value.GetFindings().GetStarting() {
			f.reason = reasonStarting
		}
	}
	return f
}

// Folds reports whether a node can call a job's fold.
type Folds interface {
	CheckFold(ctx context.Context, f *plan.Fold) error
}

// checkFold returns why this node can't call a job's fold. Any node may come to lead a shard, and any region to own it.
func (m *Manager) checkFold(ctx context.Context, j *plan.Plan) error {
	switch {
	case !j.Needs().Processor:
		return nil
	case m.o.Folds == nil:
		return errors.New("the node has no UDF servers: set `processors` in the node's configuration file")
	}
	return m.o.Folds.CheckFold(ctx, j.Fold)
}
