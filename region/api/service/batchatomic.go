package service

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// enterAtomically gives the catalog all members, and the pipes that copy their topics, in one command. So nothing is left to do if
// this node dies. It does nothing, and returns false, if the files are too large.
func (b batch) enterAtomically(ctx context.Context) (entered bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	expected := b.members[0].service.expected
	plans, notes, err := b.withAdmittedCopies(ctx)
	if err != nil {
		return false, b.reworded(nothingApplied, err, "")
	}
	command := b.Workflows.NewBatch(ctx, plans)
	for i := range command.Jobs {
		m, ok := lists.Find(b.members, func(m *batchMember) bool { return m.plan.Name == command.Jobs[i].Name && m.beginning.inLineage() })
		if ok && !command.Fits() {
			return false, status.Errorf(codes.InvalidArgument, "%sjob %s copies a view or accepts missing history, "+
				"and so many jobs can't be applied together with it: apply it separately", nothingApplied, m.plan.Name)
		} else if ok {
			m.beginning.enter(&command.Jobs[i])
		}
	}
	var proposed catalog.Command = command
	if expected != nil { // the catalog refuses one that is too large
		proposed = &catalog.JobSwap{JobBatch: *command, Expected: expected}
	} else if !command.Fits() || b.o.InPhases {
		return false, nil
	}
	before := b.o.Router.State(0).Catalog()
	result, err := b.Workflows.ApplyBatch(ctx, proposed)
	switch {
	case err != nil:
		return false, b.reworded("", err, "\nEither all jobs are applied or none: apply the same again to be sure")
	case result.Code != shard.Applied && result.Code != shard.Duplicate:
		return false, b.reworded(nothingApplied, b.refusal(result), "")
	}
	now := b.o.Router.State(0).Catalog()
	for _, m := range b.members {
		was, _ := before.Serving(m.plan.Name)
		m.out, err = m.service.entered(m.plan, was, resultOfMember(now, result, m.plan.Name), m.warnings)
		if err != nil {
			return false, err
		}
		if m.out.Changed {
			m.out.CopyOf = m.beginning.upstream
		}
		noteCopies(m.out, notes[m])
	}
	return true, nil
}

// applyWithCopies applies an admitted job and the pipes that copy its topics atomically. It returns nil if it needs no such pipe
// and has neither a beginning nor a condition for the catalog, or if it can't do so.
func (s jobService) applyWithCopies(ctx context.Context, j *plan.Plan, found findings) (*watershedv1.ApplyJobResponse, error) {
	plans := s.withCopies(nil, j)
	if len(plans) == 1 && !found.beginning.inLineage() && s.expected == nil {
		return nil, nil
	}
	fresh := lists.Filter(plans, func(p *plan.Plan) bool {
		_, runs := s.o.Router.State(0).Catalog().Serving(p.Name)
		return !runs
	})
	if err := s.roomForAll(len(fresh)); err != nil {
		return nil, err
	}
	m := &batchMember{service: s, plan: j, warnings: found.warnings, beginning: found.beginning}
	if entered, err := (batch{s.Server, []*batchMember{m}}).enterAtomically(ctx); !entered {
		return nil, err
	}
	if err := s.startPrepared(ctx, m.out); err != nil {
		return nil, err
	}
	s.awaitRegions(ctx, j, m.out)
	return m.out, nil
}

// withAdmittedCopies returns the plans of the members and of the pipes that they need, and what each member is told of those.
func (b batch) withAdmittedCopies(ctx context.Context) ([]*plan.Plan, map[*batchMember][]string, error) {
	plans := lists.Map(b.members, func(m *batchMember) *plan.Plan { return m.plan })
	notes := map[*batchMember][]string{}
	for _, m := range b.members {
		inputs, err := b.copiesToStart(m.plan, plans...)
		if err != nil {
			return nil, nil, err
		}
		for _, in := range inputs {
			name, file := in.pipe()
			pipe, _, err := jobService{Server: b.Server, pipes: true}.admit(access.Checked(ctx), name, file)
			if err != nil {
				return nil, nil, b.copyRefused(in, err)
			}
			narrower := func(p *plan.Plan) bool { return p.Name == pipe.Name && p.Forwards() == pipe.Forwards() }
			plans = append(slices.DeleteFunc(plans, narrower), pipe)
			notes[m] = append(notes[m], in.note())
		}
	}
	return plans, notes, nil
}

// refusal says why the catalog has refused the batch.
func (b batch) refusal(result shard.Result) error {
	if err := b.each(func(m *batchMember) error { return b.sureRefusal(m.plan) }); err != nil {
		return err
	}
	return status.Error(codes.FailedPrecondition, result.Reason)
}

// resultOfMember returns what a batch has done to one of its jobs, by a catalog that has the batch.
func resultOfMember(r *catalog.Catalog, ofBatch shard.Result, name string) shard.Result {
	live, runs := r.Serving(name)
	switch {
	case !runs:
		return shard.Result{Code: shard.Refused, Reason: "another caller has deleted it since it was applied"}
	case live.Position > r.PositionOf(ofBatch.Generation):
		return shard.Result{Code: ofBatch.Code, Generation: live.Generation}
	}
	return shard.Result{Code: shard.Duplicate, Generation: live.Generation}
}
