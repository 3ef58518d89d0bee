package service

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/processor/job"
)

// maxNeighbourWarnings is about how many warnings name other jobs.
const maxNeighbourWarnings = 16

// liveJobs returns the job that runs under a name, or nil, and the other live jobs and pipes.
func (s *Server) liveJobs(name string) (same *job.Job, others []*job.Job) {
	state := s.o.Router.State(0)
	if state == nil {
		return nil, nil
	}
	for _, e := range state.Registry().Jobs() {
		switch g := state.Generation(e.Generation); {
		case g == nil:
		case e.Name == name:
			same = g.Job
		default:
			others = append(others, g.Job)
		}
	}
	return same, others
}

// checkSinks returns what is wrong with the names and targets of a job's sinks. What the job already runs with is a warning, so that its
// file can be applied again.
func (s *Server) checkSinks(file string, j *job.Job) (problems, warnings []string) {
	live, others := s.liveJobs(j.Name)
	if err := j.RequireNames(file); err != nil && live != nil && live.RequireNames(file) != nil {
		warnings = strings.Split(err.Error(), "\n")
	} else if err != nil {
		problems = strings.Split(err.Error(), "\n")
	}
	replaces := func(o job.Overlap) bool { return o.Replaces }
	for _, other := range others {
		known := live != nil && slices.ContainsFunc(live.Overlaps(other, s.place), replaces)
		for _, o := range j.Overlaps(other, s.place) {
			if o.Replaces && !known && !mutant.On("two-jobs-one-table") {
				problems = append(problems, file+": "+o.Text+", or delete job "+other.Name+" first")
			} else if len(warnings) < maxNeighbourWarnings {
				warnings = append(warnings, o.Text)
			}
		}
	}
	return problems, append(warnings, orderWarnings(j, others)...)
}

// conflictWarnings lists the targets that a live job shares with others, and the topics between them that are not in time order.
func (s *Server) conflictWarnings(name string) (warnings []string) {
	live, others := s.liveJobs(name)
	if live == nil {
		return nil
	}
	for i := 0; i < len(others) && len(warnings) < maxNeighbourWarnings; i++ {
		for _, o := range live.Overlaps(others[i], s.place) {
			warnings = append(warnings, o.Text)
		}
	}
	return append(warnings, orderWarnings(live, others)...)
}

func (s *Server) place(sink job.Sink) string {
	if s.o.Places == nil {
		return ""
	}
	return s.o.Places(sink)
}
