package nemesis

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

var jobFaults = []Kind{
	{Name: "replace", About: "a job is replaced by its next version, which corrects all its rows", Needs: Jobs, Operation: true, weight: 3,
		harm: harmless, takes: oneRegion, plan: planCommand, play: jobCommand(stage.Job.Replace)},
	{Name: "repair", About: "a job's sinks are read back and repaired", Needs: Jobs, Operation: true, weight: 2,
		harm: harmless, takes: oneRegion, plan: planCommand, play: jobCommand(stage.Job.Repair)},
	{Name: "pause", About: "a job is paused, and resumed", Needs: Jobs, Operation: true, weight: 2,
		harm: harmless, takes: oneRegion, plan: (*planner).oneRegion, play: pause},
	{Name: "recreate-topic", About: "a sink's topic is deleted in a region, and created again", Needs: Jobs, weight: 3,
		harm: harmless, takes: oneRegion, plan: planCommand, play: recreateTopic},
}

func planCommand(p *planner, s *schedule.Step) bool {
	s.For = 0
	return p.oneRegion(s)
}

// job returns one of the jobs that workloads offer.
func (a *act) job() stage.Job {
	jobs := a.stage.Jobs()
	return jobs[a.random.IntN(len(jobs))]
}

// try gives a command about a job in the step's region. Other faults may keep it from succeeding.
func (a *act) try(job stage.Job, command func(stage.Job, context.Context, []string) error) {
	ctx, cancel := context.WithTimeout(a.ctx, 2*operateWithin)
	defer cancel()
	err := command(job, ctx, a.hit().Endpoints())
	a.missed(fmt.Errorf("%s: %w", job.Name(), err))
	a.saw(err == nil, "it has succeeded for %s", job.Name())
}

func jobCommand(command func(stage.Job, context.Context, []string) error) func(*act) error {
	return func(a *act) error {
		a.try(a.job(), command)
		return nil
	}
}

// pause resumes the job in any case, since a command that has failed may have had its effect.
func pause(a *act) error {
	job := a.job()
	a.try(job, stage.Job.Pause)
	a.last()
	return a.await(verdict.Drain, job.Name()+" is to be resumed", func(ctx context.Context) error {
		return job.Resume(ctx, a.endpoints())
	})
}

// endpoints returns those of all regions with data.
func (a *act) endpoints() (all []string) {
	for _, r := range a.stage.Cluster.DataRegions() {
		all = append(all, r.Nodes.Endpoints()...)
	}
	return all
}

func recreateTopic(a *act) error {
	job, region := a.job(), a.hit()[0].Region
	err := job.RecreateTopic(a.ctx, region)
	if errors.Is(err, errors.ErrUnsupported) {
		a.missed(err)
		return nil
	}
	a.saw(err == nil, "the topic of %s is new in %s", job.Name(), region.Name)
	return err
}
