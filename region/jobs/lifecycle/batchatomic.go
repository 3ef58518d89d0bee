package lifecycle

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// enterAtomically gives the catalog all members, and the pipes that copy their topics, in one command. So nothing is left to do if
// this node dies. It does nothing, and returns false, if the files are too large.
func (b Batch) enterAtomically(ctx context.Context) (entered bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	expected := b.members[0].call.Expected
	plans, notes, err := b.withAdmittedCopies(ctx)
	if err != nil {
		return false, b.reworded(nothingApplied, err, "")
	}
	command := b.o.Workflows.NewBatch(ctx, plans)
	for i := range command.Jobs {
		member, ok := lists.Find(b.members, func(member *batchMember) bool {
			return member.plan.Name == command.Jobs[i].Name && member.beginning.inLineage()
		})
		if ok && !command.Fits() {
			return false, status.Errorf(codes.InvalidArgument, "%sjob %s copies a view or accepts missing history, "+
				"and so many jobs can't be applied together with it: apply it separately", nothingApplied, member.plan.Name)
		} else if ok {
			member.beginning.enter(&command.Jobs[i])
		}
	}
	var proposed catalog.Command = command
	if expected != nil { // the catalog refuses one that is too large
		proposed = &catalog.JobSwap{JobBatch: *command, Expected: expected}
	} else if !command.Fits() || b.o.InPhases {
		return false, nil
	}
	before := b.o.Router.State(0).Catalog()
	result, err := b.o.Workflows.ApplyBatch(ctx, proposed)
	switch {
	case err != nil:
		return false, b.reworded("", err, "\nEither all jobs are applied or none: apply the same again to be sure")
	case result.Code != shard.Applied && result.Code != shard.Duplicate:
		return false, b.reworded(nothingApplied, b.refusal(result), "")
	}
	now := b.o.Router.State(0).Catalog()
	for _, member := range b.members {
		was, _ := before.Serving(member.plan.Name)
		member.out, err = member.call.entered(member.plan, was, resultOfMember(now, result, member.plan.Name), member.warnings)
		if err != nil {
			return false, err
		}
		if member.out.Changed {
			member.out.CopyOf = member.beginning.upstream
		}
		noteCopies(member.out, notes[member])
	}
	return true, nil
}

// applyWithCopies applies an admitted job and the pipes that copy its topics atomically. It returns nil if it needs no such pipe
// and has neither a beginning nor a condition for the catalog, or if it can't do so.
func (c Call) applyWithCopies(ctx context.Context, j *plan.Plan, found findings) (*watershedv1.ApplyJobResponse, error) {
	plans := c.withCopies(nil, j)
	if len(plans) == 1 && !found.beginning.inLineage() && c.Expected == nil {
		return nil, nil
	}
	fresh := lists.Filter(plans, func(p *plan.Plan) bool {
		_, runs := c.o.Router.State(0).Catalog().Serving(p.Name)
		return !runs
	})
	if err := c.o.Guard.RoomForAll(len(fresh)); err != nil {
		return nil, err
	}
	member := &batchMember{call: c, plan: j, warnings: found.warnings, beginning: found.beginning}
	if entered, err := (Batch{c.Manager, []*batchMember{member}}).enterAtomically(ctx); !entered {
		return nil, err
	}
	if err := c.startPrepared(ctx, member.out); err != nil {
		return nil, err
	}
	c.awaitRegions(ctx, j, member.out)
	return member.out, nil
}

// withAdmittedCopies returns the plans of the members and of the pipes that they need, and what each member is told of those.
func (b Batch) withAdmittedCopies(ctx context.Context) ([]*plan.Plan, map[*batchMember][]string, error) {
	plans := lists.Map(b.members, func(member *batchMember) *plan.Plan { return member.plan })
	notes := map[*batchMember][]string{}
	for _, member := range b.members {
		inputs, err := b.copiesToStart(member.plan, plans...)
		if err != nil {
			return nil, nil, err
		}
		for _, in := range inputs {
			name, file := in.pipe()
			pipe, _, err := Call{Manager: b.Manager, Pipes: true}.admit(b.o.Guard.Checked(ctx), name, file)
			if err != nil {
				return nil, nil, b.copyRefused(in, err)
			}
			narrower := func(p *plan.Plan) bool { return p.Name == pipe.Name && p.Forwards() == pipe.Forwards() }
			plans = append(slices.DeleteFunc(plans, narrower), pipe)
			notes[member] = append(notes[member], in.note())
		}
	}
	return plans, notes, nil
}

// refusal says why the catalog has refused the batch.
func (b Batch) refusal(result shard.Result) error {
	if err := b.each(func(member *batchMember) error { return b.sureRefusal(member.plan) }); err != nil {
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
