package sqljob

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
)

// Deployment is what OpenAt asks of the nodes that get a file.
type Deployment struct {
	// Running returns the stored file of a job or pipe, with its source map, or nil if none has the name. It may be nil itself.
	Running func(name string, pipe bool) ([]byte, error)
	// WithSQL returns the stored files that were translated from a text, as far as it can tell. It may be nil.
	WithSQL func(text string) [][]byte
	// Replay says that the file is for a replay, which keeps no earlier translation.
	Replay bool
}

// OpenAt is OpenAll for a file that goes to a deployment. A running job keeps its stored file while its SQL means the same. OpenAt
// returns the context's error once that has ended.
func OpenAt(ctx context.Context, d Deployment, name string, written []byte, beside func(name string) ([]byte, error)) ([]*File, error) {
	files, err := openEach(ctx, name, written, beside, d.open)
	if _, refused := errors.AsType[strict.ErrorList](err); refused && !d.Replay {
		if stored := d.unedited(ctx, name, Decode(written), beside, err); stored != nil {
			return stored, nil
		}
	}
	if err == nil && len(files) > 1 {
		err = checkTargets(files)
	}
	if err != nil {
		return nil, err
	}
	return files, nil
}

// checkTargets fails if two jobs of a file would replace each other's rows. A node that gets them one by one, as older ones
// do, would take the first and refuse the second.
func checkTargets(files []*File) error {
	var earlier []*plan.Plan
	for _, f := range files {
		p, err := f.Plan()
		if err != nil { // the nodes say why
			continue
		}
		for _, other := range earlier {
			for _, o := range p.Overlaps(other, func(sinks.Sink) string { return "" }) {
				if o.Replaces {
					return strict.ErrorList{{File: f.Name, Line: 1, Column: 1, What: "in job " + f.Job + ", " + o.Text}}
				}
			}
		}
		earlier = append(earlier, p)
	}
	return nil
}

// open returns the file of one result.
func (d Deployment) open(r result) (*File, error) {
	if d.Running == nil {
		return r.open()
	}
	stored, unknown := d.Running(r.jobName(), r.pipe)
	if unknown != nil || stored == nil {
		f, err := r.open()
		return f, cmp.Or(err, unknown)
	}
	changed := d.like(r, stored)
	f, err := changed.open()
	if err == nil {
		_, err = f.Plan()
	}
	if err != nil { // a new job's translation tells whether the mistake is the text's own
		anew, mistake := r.open()
		switch {
		case mistake != nil:
			return nil, mistake
		case f == nil || isValid(anew):
			return nil, asRunning(err)
		}
	}
	if d.Replay {
		return f, nil
	}
	return d.orStored(changed, f, stored)
}

// asRunning adds to the mistakes of SQL that would be right for a new job what the running one has to do with them.
func asRunning(err error) error {
	mistakes, ok := errors.AsType[strict.ErrorList](err)
	if !ok {
		return err
	}
	mistakes = slices.Clone(mistakes)
	mistakes[0].What += ", since the running job's topics keep their forms unless their sinks name others"
	return mistakes
}

// like is result.like for a stored file.
func (d Deployment) like(r result, stored []byte) result {
	r.stored = headOf(stored).Emit
	running, unreadable := job.LoadEither(r.name, stored)
	if unreadable != nil {
		return r
	}
	r = r.like(running)
	// A stateless job has the order of its source. Another takes the order that a new sink needs, as it would with that sink from the start.
	r.mayReorder = d.Replay || (running.Last().Order == nil && !running.Last().Stateless)
	return r
}
