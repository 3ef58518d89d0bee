package lifecycle

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/workflow"
)

// batchAtOnce is how many members are checked or awaited at once. Each may wait seconds for a region that is lost.
const batchAtOnce = 16

// Batch is jobs and pipes that are applied together. All are checked before the first is entered.
type Batch struct {
	*Manager
	members []*batchMember
}

type batchMember struct {
	call Call
	file *sqljob.File

	plan      *plan.Plan // once it is admitted
	warnings  []string
	beginning beginning
	unchanged bool                          // it was admitted before the raise, and so has the file that runs
	before    []byte                        // the file that ran under its name then, if any
	out       *watershedv1.ApplyJobResponse // once it is entered
	stands    string                        // what the call has done to it so far; "" for nothing
	copies    []string                      // the same for the pipes that copy its topics
}

// BatchOf returns the batch of a file in SQL. It may have both jobs and pipes, and either service takes it.
func (c Call) BatchOf(files []*sqljob.File) Batch {
	return Batch{c.Manager, lists.Map(files, func(f *sqljob.File) *batchMember {
		return &batchMember{call: c.forMember(f.Pipe, c.ForReplay), file: f}
	})}
}

func (c Call) forMember(pipe, replay bool) Call {
	return Call{Manager: c.Manager, Pipes: pipe, ForReplay: replay, AcceptsMissingHistory: c.AcceptsMissingHistory, Expected: c.Expected}
}

// BatchOfRequest returns the batch of files that a client has translated.
func (c Call) BatchOfRequest(name string, files []*watershedv1.JobFile) (Batch, error) {
	if len(files) > sqljob.MaxResults {
		return Batch{}, status.Errorf(codes.InvalidArgument, "the request's field `together` has %d files; expected at most %d", len(files), sqljob.MaxResults)
	}
	return Batch{c.Manager, lists.Map(files, func(f *watershedv1.JobFile) *batchMember {
		return &batchMember{
			call: c.forMember(f.GetPipe(), f.GetReplay()),
			file: &sqljob.File{Name: cmp.Or(f.GetFileName(), name, "jobs.yaml"), Text: f.GetFile(), Several: true},
		}
	})}, nil
}

// introduce tells each member of the others. It returns how many generations the batch would begin.
func (b Batch) introduce(ctx context.Context) (int, error) {
	var plans []*plan.Plan
	var replayed []string
	begins := map[string]bool{}
	for _, member := range b.members {
		member.call.before, member.call.replayed = plans, replayed
		j, err := member.call.parse(ctx, member.file.Name, member.file.Text)
		if err != nil { // its own check reports it
			continue
		}
		if slices.ContainsFunc(plans, func(p *plan.Plan) bool { return p.Name == j.Name }) {
			return 0, status.Errorf(codes.InvalidArgument, "%s: two jobs or pipes are named %s: rename one of them", member.file.Name, j.Name)
		}
		member.file.Job = j.Name
		plans = b.withCopies(plans, j)
		if member.call.ForReplay {
			replayed = append(replayed, j.Name)
		}
		if member.call.ForReplay && !b.isReplaying(j.Name) { // else it goes on with that replay, or takes its place
			begins[j.Name] = true
		}
	}
	together := lists.Map(plans, func(p *plan.Plan) string { return p.Name })
	for _, member := range b.members {
		member.call.together = together
	}
	for _, p := range plans {
		if _, runs := b.o.Router.State(0).Catalog().Serving(p.Name); !runs {
			begins[p.Name] = true
		}
	}
	return len(begins), nil
}

func (m *Manager) isReplaying(name string) bool {
	l, runs := m.o.Router.State(0).Catalog().Lineage(name)
	if !runs {
		return false
	}
	_, replays := l.Replay()
	return replays
}

// each calls do with all members side by side, and returns the error of the earliest that fails.
func (b Batch) each(do func(*batchMember) error) (err error) {
	for _, answer := range workflow.Each(b.members, batchAtOnce, func(member *batchMember) (any, error) { return nil, do(member) }) {
		err = cmp.Or(err, answer.Err)
	}
	return err
}

// Validate is Call.Validate for all members.
func (b Batch) Validate(ctx context.Context) (*watershedv1.ValidateJobResponse, error) {
	begins, err := b.introduce(ctx)
	if err != nil {
		return nil, err
	}
	answers := workflow.Each(b.members, batchAtOnce, func(member *batchMember) (*watershedv1.ValidateJobResponse, error) {
		return member.call.Validate(ctx, member.file.Name, member.file.Text)
	})
	all := &watershedv1.ValidateJobResponse{Findings: &watershedv1.Findings{}}
	for i, member := range b.members {
		if answers[i].Err != nil {
			return nil, answers[i].Err
		}
		one := answers[i].Value
		one.Name = member.file.Job
		one.Warnings = append(one.Warnings, member.file.Warnings...)
		all.Results = append(all.Results, one)
		all.Name = cmp.Or(all.Name, one.Name)
		all.Problems = union(all.Problems, one.Problems)
		all.Warnings = union(all.Warnings, one.Warnings)
		all.Findings.Uncallable = union(all.Findings.Uncallable, one.Findings.Uncallable)
		all.Findings.Starting = all.Findings.Starting || one.Findings.Starting
		all.Findings.Refusal = cmp.Or(all.Findings.Refusal, one.Findings.Refusal)
	}
	all.Findings.Refusal = cmp.Or(all.Findings.Refusal, status.Convert(b.o.Guard.RoomForAll(begins)).Message())
	return all, nil
}

// Apply is Call.Apply for all members or none.
func (b Batch) Apply(ctx context.Context) (*watershedv1.ApplyJobResponse, error) {
	if err := b.admit(ctx); err != nil {
		return nil, b.reworded(nothingApplied, err, "")
	}
	if err := b.enter(ctx); err != nil {
		return nil, err
	}
	err := b.each(func(member *batchMember) error {
		member.call.awaitRegions(ctx, member.plan, member.out)
		return ctx.Err()
	})
	all := &watershedv1.ApplyJobResponse{Job: b.members[0].out.Job}
	for _, member := range b.members {
		member.out.Warnings = append(member.out.Warnings, member.file.Warnings...)
		all.Results = append(all.Results, member.out)
		all.Changed = all.Changed || member.out.Changed
		all.Missing = union(all.Missing, member.out.Missing)
		all.Warnings = union(all.Warnings, member.out.Warnings)
	}
	all.Regions = lists.Filter(all.Results[0].Regions, func(region string) bool {
		return lists.All(b.members, func(member *batchMember) bool { return slices.Contains(member.out.Regions, region) })
	})
	return all, err
}

// admit checks all members, also for what the catalog would refuse.
func (b Batch) admit(ctx context.Context) error {
	if slices.ContainsFunc(b.members, func(member *batchMember) bool { return member.call.ForReplay }) {
		return status.Error(codes.InvalidArgument, "the field `replay` is supported only by Validate: to start a replay, call Replay")
	}
	if err := b.o.Catalog.SyncCatalog(ctx, "which jobs there are"); err != nil {
		return err
	}
	begins, err := b.introduce(ctx)
	if err != nil {
		return err
	}
	err = b.each(func(member *batchMember) error {
		j, found, err := member.call.admit(ctx, member.file.Name, member.file.Text)
		if err != nil {
			return err
		}
		live, _ := b.o.Router.State(0).Catalog().Serving(j.Name)
		member.before = live.File
		member.plan = j
		member.warnings, member.beginning = found.warnings, found.beginning
		member.unchanged = found.beforeRaise
		if member.unchanged {
			return nil
		}
		return b.sureRefusal(j)
	})
	if err != nil {
		return err
	}
	return cmp.Or(b.o.Guard.RoomForAll(begins), ctx.Err())
}

// union adds to a list what it lacks of another.
func union(list, more []string) []string {
	return append(list, lists.Filter(more, func(s string) bool { return !slices.Contains(list, s) })...)
}

// reworded returns a status with words around its message.
func (m *Manager) reworded(before string, err error, after string) error {
	p := status.Convert(m.o.Router.Status(err)).Proto()
	p.Message = before + p.Message + after
	return status.ErrorProto(p)
}
