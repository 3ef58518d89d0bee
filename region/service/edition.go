package service

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
)

// withEdition adds to a job's pins the edition that it has unless its file names one. Only a new job gets the deployment's.
func (s jobService) withEdition(pins []job.Pinned, name string, inForce uint32) (_ []job.Pinned, warnings []string) {
	if live, runs := s.o.Router.State(0).Registry().Serving(name); runs {
		return job.WithEdition(pins, job.EditionOf(live.Pinned)), nil
	}
	chosen := s.o.EditionChoice().Value()
	if inForce < format.Editions && edition.None.Before(chosen) {
		return pins, []string{fmt.Sprintf("the %s does not get the deployment's edition %s, which needs storage format %d in every region. "+
			"Run `watershed upgrade --to %[3]d`, and then set the edition in the %[1]s's file", s.kind(), chosen, format.Editions)}
	}
	return job.WithEdition(pins, chosen), nil
}

// editionOf returns the edition that a job has here unless its file names one. Without one it returns the node's compatibility, if any.
func (s jobService) editionOf(ctx context.Context, name string) edition.Edition {
	chosen := s.o.EditionChoice().Value()
	live, runs := s.o.Router.State(0).Registry().Serving(name)
	switch own := job.EditionOf(live.Pinned); {
	case own != edition.None:
		return own
	case edition.None.Before(chosen) && (runs || s.Workflows.CommonFormat(ctx) < format.Editions):
		return edition.None
	}
	return chosen
}
