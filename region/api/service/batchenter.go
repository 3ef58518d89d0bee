package service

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
func (b batch) enter(ctx context.Context) error {
	if lists.All(b.members, func(m *batchMember) bool { return m.unchanged }) {
		return b.each(func(m *batchMember) (err error) {
			m.out, err = m.service.applyUnchanged(ctx, m.plan, m.warnings)
			return err
		})
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	go func() {
		select {
		case <-b.stopped:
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
	for _, m := range b.members {
		m.recordApply(ctx)
	}
	return b.start(ctx)
}

func (b batch) enterInPhases(ctx context.Context) error {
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
func (b batch) prepare(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	fresh := lists.Filter(b.members, func(m *batchMember) bool { return m.before == nil })
	running := lists.Filter(b.members, func(m *batchMember) bool { return m.before != nil })
	for i, m := range slices.Concat(fresh, running) {
		err := m.prepare(ctx)
		for i > 0 && b.triesAgain(ctx, err) { // before the first, the caller decides
			err = m.prepare(ctx)
		}
		if err != nil {
			return b.reworded(m.file.Job+": ", err, "")
		}
	}
	for _, m := range b.members {
		var err error
		m.copies, err = b.addCopies(ctx, m.plan, m.out)
		if err != nil {
			return b.reworded(m.file.Job+": ", err, "")
		}
	}
	return nil
}

// triesAgain pauses after an error that may pass, and reports whether it was one.
func (b batch) triesAgain(ctx context.Context, err error) bool {
	return router.Temporary(b.o.Router.Status(err)) && clock.Sleep(ctx, batchPause)
}

func (m *batchMember) prepare(ctx context.Context) error {
	s := m.service
	before, _ := s.o.Router.State(0).Catalog().Serving(m.plan.Name)
	result, err := s.Workflows.Prepare(ctx, m.plan)
	unknown := err != nil && status.Code(err) != codes.InvalidArgument && !bytes.Equal(m.before, m.plan.File)
	switch {
	case unknown:
		m.stands = "may or may not be entered"
	case err != nil:
	case result.Code == shard.Applied:
		m.stands = "entered"
	case result.Code == shard.Refused:
		m.stands = ""
	}
	if err != nil {
		return err
	}
	m.out, err = s.entered(m.plan, before, result, m.warnings)
	if err == nil {
		m.recordApply(ctx)
	}
	return err
}

func (m *batchMember) recordApply(ctx context.Context) {
	m.record(ctx, "Apply", &watershedv1.ApplyJobRequest{FileName: m.file.Name, File: m.file.Text}, m.out)
}

// start starts the new members, also those that an earlier call has left prepared.
func (b batch) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, phaseWithin)
	defer cancel()
	return b.each(func(m *batchMember) error {
		err := b.startPrepared(ctx, m.out)
		for b.triesAgain(ctx, err) {
			err = b.startPrepared(ctx, m.out)
		}
		if err != nil {
			m.stands = "entered, but perhaps not started"
			return b.reworded(m.file.Job+": ", err, "")
		}
		m.stands = "applied"
		return nil
	})
}

// takeBack undoes what the batch has entered after a position of the catalog.
func (b batch) takeBack(ctx context.Context, position uint64) {
	ctx, cancel := context.WithTimeout(ctx, takenBackWithin)
	defer cancel()
	_ = b.each(func(m *batchMember) error { // each notes its own failure
		switch l, _ := b.o.Router.State(0).Catalog().Lineage(m.plan.Name); {
		case m.stands != "" && m.out != nil:
			m.takeBack(ctx, position)
		case l.Prepared():
			m.stands = "new, and left paused"
		}
		return nil
	})
}

func (m *batchMember) takeBack(ctx context.Context, position uint64) {
	s := m.service
	earlier, err := s.Workflows.TakeBack(ctx, m.plan, crdt.GenerationID(m.out.Job.Generation), position)
	why := status.Convert(s.o.Router.Status(err)).Message()
	if router.Temporary(s.o.Router.Status(err)) {
		why = "the registry does not answer"
	}
	switch {
	case err != nil && m.before == nil:
		m.stands = "new, and not taken back (" + why + "): see watershed " + s.kind() + " show " + m.file.Job
	case err != nil:
		m.stands = "changed, and not taken back (" + why + "): its earlier file does that"
	case earlier == nil:
		m.stands = ""
		m.record(ctx, "Delete", &watershedv1.DeleteJobRequest{Name: m.file.Job}, &watershedv1.DeleteJobResponse{Existed: true})
	default:
		m.stands = ""
		m.record(ctx, "Apply", &watershedv1.ApplyJobRequest{FileName: "its earlier file", File: earlier}, m.out)
	}
}

// account adds to an error what stands of each member.
func (b batch) account(failed error) error {
	if lists.All(b.members, func(m *batchMember) bool { return m.stands == "" && m.copies == nil }) {
		return b.reworded(nothingApplied, failed, "")
	}
	lines := []string{""}
	for _, m := range b.members {
		untouched := "not applied"
		if bytes.Equal(m.before, m.plan.File) { // perhaps by the caller's last try
			untouched = "applied earlier"
		}
		lines = append(lines, m.file.Job+": "+cmp.Or(m.stands, untouched))
		lines = append(lines, m.copies...)
	}
	return b.reworded("", failed, strings.Join(lines, "\n  ")+"\nRemove the cause, and apply the same again to complete it")
}

// record leaves the audit line and the event that a call of a method would leave, since the batch's own call may yet fail.
func (m *batchMember) record(ctx context.Context, method string, in, out any) {
	s := m.service
	service := watershedv1.JobService_ServiceDesc.ServiceName
	if s.pipes {
		service = watershedv1.PipeService_ServiceDesc.ServiceName
	}
	method = "/" + service + "/" + method
	if _, audit := s.o.Guard.Audit(ctx, method, in); audit != nil {
		audit(out, nil)
		s.Reporter.recordCall(ctx, method, in, out, nil)
	}
}
