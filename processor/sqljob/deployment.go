package sqljob

import (
	"fmt"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
)

// Deployment is what OpenAt asks of the nodes that get a file.
type Deployment struct {
	// Running returns the file of the job or pipe that runs under j's name, or nil. It is nil itself for a replay, which keeps nothing.
	Running func(j *plan.Plan) ([]byte, error)
	// Accepts reports whether the nodes find j's file valid for a new generation.
	Accepts func(j *plan.Plan) (bool, error)
}

// OfNode returns the Deployment that a node is in: with a format in force, and the file of what runs under each name.
func OfNode(inForce uint32, running func(name string) []byte) Deployment {
	return Deployment{
		Running: func(j *plan.Plan) ([]byte, error) { return running(j.Name), nil },
		Accepts: func(j *plan.Plan) (bool, error) {
			_, err := job.Load(j.Name, j.File, job.BuiltinsAt(inForce))
			return err == nil, nil
		},
	}
}

// OpenAt is OpenAll for a file that goes to a deployment. SQL gets an earlier translation if that is running, or if the nodes take no other.
// They are asked only if the translations differ.
func OpenAt(d Deployment, name string, written []byte, beside func(name string) ([]byte, error)) ([]*File, error) {
	files, err := openEach(name, written, beside, d.open)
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
			for _, o := range p.Overlaps(other, func(job.Sink) string { return "" }) {
				if o.Replaces {
					return job.ErrorList{{File: f.Name, Line: 1, Column: 1, What: "in job " + f.Job + ", " + o.Text}}
				}
			}
		}
		earlier = append(earlier, p)
	}
	return nil
}

func (d Deployment) open(r result) (*File, error) {
	newest, refusal := r.openNewest()
	for _, earlier := range r.openEarlier() {
		if refusal == nil && sourcemap.Same(earlier.Text, newest.Text) {
			continue
		}
		old, err := earlier.Plan()
		if err != nil {
			continue
		}
		switch runs, err := d.runs(old); {
		case err != nil:
			return nil, err
		case runs:
			earlier.Warnings = []string{keptWarning(old, r.file, refusal)}
			return earlier, nil
		case refusal != nil, dialect.IsScript(r.text): // a script keeps its engine's meaning, or the nodes refuse it
			continue
		}
		switch only, err := d.acceptsOnly(old, newest); {
		case err != nil:
			return nil, err
		case only:
			earlier.Warnings = []string{fmt.Sprintf("the %s gets an earlier translation of its SQL; the corrected one needs format %d in every region (watershed upgrade)",
				old.Kind(), format.Repair)}
			return earlier, nil
		}
	}
	return newest, refusal
}

// keptWarning tells of a running job that keeps its translation. refusal is that of a new job, or nil.
func keptWarning(old *plan.Plan, file string, refusal error) string {
	if refusal != nil {
		return fmt.Sprintf("the %s runs on, but a new one would be refused: %v", old.Kind(), refusal)
	}
	how := "apply it under a new name"
	if old.Needs().Shards {
		how = fmt.Sprintf("watershed job replay %s --job %s", old.Name, file)
	}
	return fmt.Sprintf("the %s keeps an earlier translation of its SQL; for the corrected one, %s", old.Kind(), how)
}

// runs reports whether a job runs with j's meaning.
func (d Deployment) runs(j *plan.Plan) (bool, error) {
	if d.Running == nil {
		return false, nil
	}
	file, err := d.Running(j)
	if err != nil {
		return false, err
	}
	running, err := job.LoadEither(j.Name, file)
	return err == nil && running.Meaning() == j.Meaning(), nil
}

// acceptsOnly reports whether the nodes accept a job, and refuse a newer file that this build finds valid.
func (d Deployment) acceptsOnly(old *plan.Plan, newer *File) (bool, error) {
	j, invalid := newer.Plan()
	if invalid != nil {
		return false, nil
	}
	if accepted, err := d.Accepts(j); err != nil || accepted {
		return false, err
	}
	return d.Accepts(old)
}
