package lifecycle

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// A batch that the catalog can't take as one command is entered in two phases. The first does all that can be refused, and can be taken
// back, since new jobs read nothing yet. The second starts those.

const (
	// phaseWithin is how long a node goes on with a phase. That outlasts a takeover of the catalog.
	phaseWithin = 45 * time.Second
	// takenBackWithin lets a caller that waits a minute hear what stands.
	takenBackWithin = 10 * time.Second
	// batchPause is the pause between two tries.
	batchPause = 200 * time.Millisecond

	nothingApplied = "nothing was applied: "
)

// enter gives the catalog all members or none, even if the caller leaves. If it can do neither, its error says what stands.
func (b Batch) enter(ctx context.Context) error {
	if lists.All(b.members, func(member *batchMember) bool { return member.unchanged }) {
		return b.each(func(member *batchMember) (err error) {
			member.out, err = member.call.applyUnchanged(ctx, member.plan, member.warnings)
			return err
		})
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	go func() {
		select {
		case <-b.o.Stopped:
			cancel()
		case <-ctx.Done():
		}
	}()
	switch entered, err := b.enterAtomically(ctx); {
	case err != nil:
		return err
	case !entered:
		return b.enterInPhases(ctx)
	}
	for _, member := range b.members {
		member.recordApply(ctx)
	}
	return b.start(ctx)
}

func (b Batch) enterInPhases(ctx context.Context) error {
	position := b.o.Router.State(0).Catalog().Position()
	if err := b.prepare(ctx); err != nil {
		b.takeBack(ctx, position)
		return b.account(err)
	}
	if err := b.start(ctx); err != nil {
		return b.account(err)
	}
	return nil
}

// prepare enters the new members first, since a change of a running job takes effect at once.
func (b Batch) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	fresh := lists.Filter(b.members, func(member *batchMember) bool { return member.before == nil })
	running := lists.Filter(b.members, func(member *batchMember) bool { return member.before != nil })
	for i, member := range slices.Concat(fresh, running) {
		err := member.prepare(ctx)
		for i > 0 && b.triesAgain(ctx, err) { // before the first, the caller decides
			err = member.prepare(ctx)
		}
		if err != nil {
			return b.reworded(member.file.Job+": ", err, "")
		}
	}
	for _, member := range b.members {
		var err error
		member.copies, err = b.addCopies(ctx, member.plan, member.out)
		if err != nil {
			return b.reworded(member.file.Job+": ", err, "")
		}
	}
	return nil
}

// triesAgain pauses after an error that may pass, and reports whether it was one.
func (b Batch) triesAgain(ctx context.Context, err error) bool {
	return router.Temporary(b.o.Router.Status(err)) && clock.Sleep(ctx, batchPause)
}

func (member *batchMember) prepare(ctx context.Context) error {
	c := member.call
	before, _ := c.o.Router.State(0).Catalog().Serving(member.plan.Name)
	result, err := c.o.Workflows.Prepare(ctx, member.plan)
	unknown := err != nil && status.Code(err) != codes.InvalidArgument && !bytes.Equal(member.before, member.plan.File)
	switch {
	case unknown:
		member.stands = "may or may not be entered"
	case err != nil:
	case result.Code == shard.Applied:
		member.stands = "entered"
	case result.Code == shard.Refused:
		member.stands = ""
	}
	if err != nil {
		return err
	}
	member.out, err = c.entered(member.plan, before, result, member.warnings)
	if err == nil {
		member.recordApply(ctx)
	}
	return err
}

func (member *batchMember) recordApply(ctx context.Context) {
	member.call.o.Guard.Audit(ctx, member.call.Pipes, "Apply", &watershedv1.ApplyJobRequest{FileName: member.file.Name, File: member.file.Text}, member.out)
}

// start starts the new members, also those that an earlier call has left prepared.
func (b Batch) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	return b.each(func(member *batchMember) error {
		err := b.startPrepared(ctx, member.out)
		for b.triesAgain(ctx, err) {
			err = b.startPrepared(ctx, member.out)
		}
		if err != nil {
			member.stands = "entered, but perhaps not started"
			return b.reworded(member.file.Job+": ", err, "")
		}
		member.stands = "applied"
		return nil
	})
}

// takeBack undoes what the batch has entered after a position of the catalog.
func (b Batch) takeBack(ctx context.Context, position uint64) {
	ctx, cancel := context.WithTimeout(ctx, takenBackWithin)
	defer cancel()
	_ = b.each(func(member *batchMember) error { // each notes its own failure
		switch l, _ := b.o.Router.State(0).Catalog().Lineage(member.plan.Name); {
		case member.stands != "" && member.out != nil:
			member.takeBack(ctx, position)
		case l.Prepared():
			member.stands = "new, and left paused"
		}
		return nil
	})
}

func (member *batchMember) takeBack(ctx context.Context, position uint64) {
	c := member.call
	earlier, err := c.o.Workflows.TakeBack(ctx, member.plan, crdt.GenerationID(member.out.Job.Generation), position)
	why := status.Convert(c.o.Router.Status(err)).Message()
	if router.Temporary(c.o.Router.Status(err)) {
		why = "the registry does not answer"
	}
	switch {
	case err != nil && member.before == nil:
		member.stands = "new, and not taken back (" + why + "): see watershed " + c.Kind() + " show " + member.file.Job
	case err != nil:
		member.stands = "changed, and not taken back (" + why + "): its earlier file does that"
	case earlier == nil:
		member.stands = ""
		c.o.Guard.Audit(ctx, c.Pipes, "Delete", &watershedv1.DeleteJobRequest{Name: member.file.Job}, &watershedv1.DeleteJobResponse{Existed: true})
	default:
		member.stands = ""
		c.o.Guard.Audit(ctx, c.Pipes, "Apply", &watershedv1.ApplyJobRequest{FileName: "its earlier file", File: earlier}, member.out)
	}
}

// account adds to an error what stands of each member.
func (b Batch) account(failed error) error {
	if lists.All(b.members, func(member *batchMember) bool { return member.stands == "" && member.copies == nil }) {
		return b.reworded(nothingApplied, failed, "")
	}
	lines := []string{""}
	for _, member := range b.members {
		untouched := "not applied"
		if bytes.Equal(member.before, member.plan.File) { // perhaps by the caller's last try
			untouched = "applied earlier"
		}
		lines = append(lines, member.file.Job+": "+cmp.Or(member.stands, untouched))
		lines = append(lines, member.copies...)
	}
	return b.reworded("", failed, strings.Join(lines, "\n  ")+"\nRemove the cause, and apply the same again to complete it")
}
