package sqljob

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// orReleased returns the newest translation of a new job, which is given with its error. If that is refused or invalid, it returns the
// translation of a release that accepts the SQL. The fourth ignores options that affect rows, so a deployment must ask for it.
func (d Deployment) orReleased(r result, corrected *File, refusal error) (*File, error) {
	why := refusal
	if why == nil {
		_, why = corrected.Plan()
	}
	if why == nil {
		return corrected, nil
	}
	if c, ok := r.candidate(version{Version: translation.FifthRelease}, corrected); ok {
		return c.ofRelease(edition.FifthRelease, why), nil
	}
	c, ok := r.candidate(version{Version: translation.FourthRelease}, corrected)
	if !ok || d.Edition == nil {
		return corrected, refusal
	}
	e, err := d.Edition(c.plan)
	switch {
	case err != nil:
		return nil, err
	case e.IgnoresOptions():
		return c.ofRelease(edition.FourthRelease, why), nil
	}
	if mistakes, ok := errors.AsType[job.ErrorList](refusal); ok {
		mistakes = slices.Clone(mistakes)
		mistakes[0].Expected = strings.TrimPrefix(mistakes[0].Expected+"; or compatibility: 23dfad1a, which runs it as that release did", "; or ")
		return nil, mistakes
	}
	return corrected, refusal
}

// ofRelease returns the candidate's file, with a warning of why the job does not get the newest translation.
func (c candidate) ofRelease(release edition.Edition, why error) *File {
	c.Warnings = []string{fmt.Sprintf("the %s gets the translation of release %s, without later corrections, because the current one rejects it: %v",
		c.plan.Kind(), release, why)}
	return c.File
}
