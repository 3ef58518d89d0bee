package service

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/access"
	"github.com/watershed-db/watershed/region/shard"
)

// copiesToStart returns the inputs of a job that read a copy which no pipe writes yet. It fails if a pipe writes anything else there.
func (s *Server) copiesToStart(j *plan.Plan) (list []job.Input, err error) {
	pipes := s.o.Router.State(0).Generations()
	for _, in := range j.Sources() {
		if in.CopyOf == "" || slices.ContainsFunc(list, func(other job.Input) bool { return other.Topic == in.Topic }) {
			continue
		}
		i := slices.IndexFunc(pipes, func(g *shard.Generation) bool { return g.Plan.Forwards() == in.Topic })
		if i < 0 {
			list = append(list, in)
		} else if p := pipes[i].Plan; !p.Needs().Verbatim || p.Sources()[0].Topic != in.CopyOf {
			return nil, fmt.Errorf("topic %s can't be the copy of %s, since pipe %s writes other records to it: name another topic", in.Topic, in.CopyOf, p.Name)
		}
	}
	return list, nil
}

// startCopies applies the pipes that write the copies which a job reads.
func (s *Server) startCopies(ctx context.Context, j *plan.Plan) (notes []string, err error) {
	inputs, err := s.copiesToStart(j)
	if err != nil {
		return nil, err
	}
	for i := range inputs {
		name, file := job.CopyingPipe(&inputs[i])
		if _, err := (jobService{Server: s, pipes: true}).Apply(access.Checked(ctx), &watershedv1.ApplyJobRequest{FileName: name, File: file}); err != nil {
			return nil, status.Errorf(status.Code(err), "job %s is applied, but not the pipe that copies topic %s; apply the job again: %s",
				j.Name, inputs[i].CopyOf, status.Convert(err).Message())
		}
		notes = append(notes, fmt.Sprintf("pipe %s now copies topic %s to %s, and stays when the job is deleted", name, inputs[i].CopyOf, inputs[i].Topic))
	}
	return notes, nil
}
