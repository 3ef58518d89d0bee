package sqljob

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// Deployment is what OpenAt asks of the nodes that get a file.
type Deployment struct {
	// Running returns the file of the job or pipe that runs under j's name, or nil, and the SQL that is kept with it.
	// It is nil itself for a replay, which keeps nothing.
	Running func(j *plan.Plan) (file []byte, sql string, _ error)
	// LacksDelivery reports whether that job runs without plan.DeliveryPin. It is asked only if j's file needs that, and may be nil.
	LacksDelivery func(j *plan.Plan) (bool, error)
	// Accepts reports whether the nodes' build and format allow j's file for a new generation.
	Accepts func(j *plan.Plan) (bool, error)
}

// OfNode returns the Deployment that a node is in: with a format in force, and the file of what runs under each name.
func OfNode(inForce uint32, running func(name string) []byte) Deployment {
	return Deployment{
		Running: func(j *plan.Plan) ([]byte, string, error) {
			file := running(j.Name)
			return file, sourcemap.Of(file).Text(), nil
		},
		Accepts: func(j *plan.Plan) (bool, error) { return fitsFormat(j, inForce), nil },
	}
}

// Accepted is Deployment.Accepts by what a node has found. tooNew is nil from an older build. Other problems, such as a sink that is
// taken, are no reason for an earlier translation.
func Accepted(tooNew *bool, problems []string) bool {
	if tooNew == nil {
		return !slices.ContainsFunc(problems, tooNewForOlderNode.MatchString)
	}
	return !*tooNew
}

// LacksDelivery is Deployment.LacksDelivery by the pins of a running job.
func LacksDelivery(pins []job.Pinned) bool { return !slices.ContainsFunc(pins, isDeliveryPin) }

func isDeliveryPin(p job.Pinned) bool { return p.Name == plan.DeliveryPin }

// OpenAt is OpenAll for a file that goes to a deployment. SQL gets an earlier translation if that is running, or if the nodes take no other.
// They are asked only if the translations differ. It returns the context's error once that has ended.
func OpenAt(ctx context.Context, d Deployment, name string, written []byte, beside func(name string) ([]byte, error)) ([]*File, error) {
	files, err := openEach(ctx, name, written, beside, d.open)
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

// candidate is a valid translation in an earlier version.
type candidate struct {
	*File
	plan *plan.Plan
}

// candidates returns those that differ from the newest translation, the latest first. corrected is nil if that is refused.
func (r result) candidates(corrected *File) (earlier []candidate) {
	for _, v := range versionsOf(r.text)[1:] {
		if r.ctx.Err() != nil {
			return nil
		}
		f, err := r.open(v)
		if err != nil || (corrected != nil && sourcemap.Same(f.Text, corrected.Text)) {
			continue
		}
		if p, err := f.Plan(); err == nil {
			earlier = append(earlier, candidate{f, p})
		}
	}
	return earlier
}

func (d Deployment) open(r result) (*File, error) {
	corrected, refusal := r.openNewest()
	earlier := r.candidates(corrected)
	if earlier == nil {
		return corrected, refusal
	}
	if f, err := d.kept(r, earlier, corrected); f != nil || err != nil {
		return f, err
	}
	if refusal != nil {
		return nil, refusal
	}
	return d.newestAccepted(r, corrected, earlier)
}

// kept returns the candidate with the version and the meaning of the running job, or nil. corrected is as for candidates.
func (d Deployment) kept(r result, earlier []candidate, corrected *File) (*File, error) {
	if d.Running == nil {
		return nil, nil
	}
	file, text, err := d.Running(earlier[0].plan)
	if err != nil {
		return nil, err
	}
	running, invalid := job.LoadEither(r.name, file)
	if invalid != nil {
		return nil, nil
	}
	// The new text can't tell the version: with an option that an earlier version ignores, it would look like an unchanged file of that.
	before := r
	if text != "" && dialect.IsScript(text) == dialect.IsScript(r.text) {
		before.text = text
		before.beside = schemasOf(file)
	}
	v, _ := before.runningAs(running)
	if v.Has(translation.Delivery) && v.Types == "" && corrected != nil {
		lacks, err := d.lacksDeliveryFor(corrected)
		if err != nil {
			return nil, err
		}
		if lacks {
			v = version{Version: translation.FourthRelease}
		}
	}
	i := slices.IndexFunc(earlier, func(c candidate) bool { return c.version == v && c.plan.Meaning() == running.Meaning() })
	if i < 0 {
		return nil, nil
	}
	if corrected == nil {
		if _, err := before.openNewest(); err == nil { // it is the edit that is refused
			return nil, nil
		}
	}
	earlier[i].Warnings = r.keptWarnings(earlier[i].plan)
	return earlier[i].File, nil
}

// lacksDeliveryFor reports whether a file needs plan.DeliveryPin, and the running job began without it. The job's own file can't tell:
// without a sink it may be the same in all versions.
func (d Deployment) lacksDeliveryFor(f *File) (bool, error) {
	p, invalid := f.Plan()
	if d.LacksDelivery == nil || invalid != nil {
		return false, nil
	}
	if _, needs := job.Load(p.Name, p.File, slices.DeleteFunc(job.Announced(), isDeliveryPin)); needs == nil {
		return false, nil
	}
	return d.LacksDelivery(p)
}

// newestAccepted returns the newest translation that the nodes accept. If there is none it returns the corrected one, and they say why.
func (d Deployment) newestAccepted(r result, corrected *File, earlier []candidate) (*File, error) {
	p, invalid := corrected.Plan()
	if invalid != nil {
		return corrected, nil
	}
	if accepted, err := d.Accepts(p); err != nil || accepted {
		return corrected, err
	}
	needs := formatOf(p)
	for _, c := range earlier {
		unreleased := dialect.IsScript(r.text) && !c.version.Has(translation.EngineReaders)
		if unreleased || formatOf(c.plan) >= needs {
			continue
		}
		if accepted, err := d.Accepts(c.plan); err != nil || accepted {
			c.Warnings = []string{fmt.Sprintf("the %s gets an earlier translation of its SQL; the corrected one needs format %d in every region (watershed upgrade)",
				p.Kind(), needs)}
			return c.File, err
		}
	}
	return corrected, nil
}
