package service

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sqljob"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// A call with SQL translates it as the command line does. Each job file then takes the way of one that a client has sent.

// translate returns the jobs and pipes of SQL.
func (s jobService) translate(ctx context.Context, name string, text []byte) ([]*sqljob.File, error) {
	d := sqljob.OfNode(s.Workflows.CommonFormat(ctx), func(name string) []byte {
		live, _ := s.o.Router.State(0).Registry().Serving(name)
		return live.File
	})
	if s.replay {
		d.Running = nil
	}
	var wanted string
	files, err := sqljob.OpenAt(d, name, text, func(schema string) ([]byte, error) {
		wanted = schema
		return nil, fs.ErrNotExist
	})
	if err == nil && wanted != "" {
		return nil, fmt.Errorf("%s: a node reads no schema file, such as %.80q: use watershed job apply, or send what watershed sql --explain prints", name, wanted)
	}
	return files, err
}

// serviceOf returns the service of a file. SQL with several results may have both jobs and pipes, and either service takes it.
func (s jobService) serviceOf(f *sqljob.File) jobService {
	if f.Several {
		s.pipes = f.Pipe
	}
	return s
}

func (s jobService) validateSQL(ctx context.Context, name string, text []byte) (*watershedv1.ValidateJobResponse, error) {
	all := &watershedv1.ValidateJobResponse{Findings: &watershedv1.Findings{}}
	files, err := s.translate(ctx, name, text)
	if err != nil {
		all.Problems = findingsOf(err).problems
	}
	for _, f := range files {
		one, err := s.serviceOf(f).validate(ctx, name, f.Text)
		if err != nil {
			return nil, err
		}
		one.Warnings = append(one.Warnings, f.Warnings...)
		if !f.Several {
			return one, nil
		}
		one.Name = f.Job
		all.Results = append(all.Results, one)
		all.Name = cmp.Or(all.Name, one.Name)
		all.Problems = union(all.Problems, one.Problems)
		all.Warnings = union(all.Warnings, one.Warnings)
		all.Findings.Uncallable = union(all.Findings.Uncallable, one.Findings.Uncallable)
		all.Findings.Starting = all.Findings.Starting || one.Findings.Starting
		all.Findings.Refusal = cmp.Or(all.Findings.Refusal, one.Findings.Refusal)
	}
	return all, nil
}

// union adds to a list what it lacks of another.
func union(list, more []string) []string {
	return append(list, lists.Filter(more, func(s string) bool { return !slices.Contains(list, s) })...)
}

// applySQL applies nothing if any job is sure to be refused. The registry takes one at a time, so a later failure says how far it has come.
func (s jobService) applySQL(ctx context.Context, name string, text []byte) (*watershedv1.ApplyJobResponse, error) {
	files, err := s.translate(ctx, name, text)
	if err != nil {
		return nil, findingsOf(err).refusal(codes.InvalidArgument)
	}
	if len(files) == 1 {
		return s.applyTranslated(ctx, files[0])
	}
	for _, f := range files {
		j, _, err := s.serviceOf(f).admit(ctx, name, f.Text)
		if err == nil {
			err = s.sureRefusal(j)
		}
		if err != nil {
			return nil, s.reworded("nothing was applied: ", err, "")
		}
	}
	all := new(watershedv1.ApplyJobResponse)
	for i, f := range files {
		one, err := s.serviceOf(f).applyAudited(ctx, f)
		if err != nil {
			return nil, s.reworded(f.Label()+": ", err, sqljob.Stopped(files, i))
		}
		all.Results = append(all.Results, one)
		all.Job = cmp.Or(all.Job, one.Job)
		all.Changed = all.Changed || one.Changed
		all.Missing = union(all.Missing, one.Missing)
		all.Regions = lists.Filter(one.Regions, func(region string) bool { return !slices.Contains(all.Missing, region) })
		all.Warnings = union(all.Warnings, one.Warnings)
	}
	return all, nil
}

func (s jobService) applyTranslated(ctx context.Context, f *sqljob.File) (*watershedv1.ApplyJobResponse, error) {
	out, err := s.apply(ctx, f.Name, f.Text)
	if err == nil {
		out.Warnings = append(out.Warnings, f.Warnings...)
	}
	return out, err
}

// applyAudited applies one of several jobs, with an audit line and an event of its own: the call may yet fail.
func (s jobService) applyAudited(ctx context.Context, f *sqljob.File) (*watershedv1.ApplyJobResponse, error) {
	method := watershedv1.JobService_Apply_FullMethodName
	if s.pipes {
		method = watershedv1.PipeService_Apply_FullMethodName
	}
	in := &watershedv1.ApplyJobRequest{FileName: f.Name, File: f.Text}
	ctx, audit := s.o.Guard.Audit(ctx, method, in)
	out, err := s.applyTranslated(ctx, f)
	if audit != nil && err == nil {
		audit(out, nil)
		s.Reporter.recordCall(ctx, method, in, out, nil)
	}
	return out, err
}

// reworded returns a status with words around its message.
func (s *Server) reworded(before string, err error, after string) error {
	p := status.Convert(s.o.Router.Status(err)).Proto()
	p.Message = before + p.Message + after
	return status.ErrorProto(p)
}

// sureRefusal returns why a valid file can't be applied, as far as this node's registry tells.
func (s *Server) sureRefusal(j *plan.Plan) error {
	if live, runs := s.o.Router.State(0).Registry().Serving(j.Name); runs && live.Meaning != j.Meaning() {
		return s.refused(j, shard.Result{Generation: live.Generation, Reason: reasonOtherMeaning})
	}
	return s.checkApplied(j)
}

// replaySQL is Replay with the translation of the job that the request names, or of the only one.
func (s lifecycleService) replaySQL(ctx context.Context, name string, in *watershedv1.ReplayRequest) (*watershedv1.ReplayResponse, error) {
	var f *sqljob.File
	files, err := jobService{Server: s.Server, replay: !in.GetIfChanged()}.translate(ctx, name, in.GetFile())
	if err == nil {
		f, err = sqljob.Pick(files, in.GetName())
	}
	if err != nil {
		return nil, findingsOf(err).refusal(codes.InvalidArgument)
	}
	in = proto.CloneOf(in)
	in.FileName = name
	in.File = f.Text
	out, err := s.replay(ctx, in)
	if err == nil {
		out.Warnings = append(out.Warnings, f.Warnings...)
	}
	return out, err
}
