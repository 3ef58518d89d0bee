package sqljob

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql/dialect"
	"github.com/watershed-db/watershed/processor/sql/translation"
)

// Deployment is what OpenAt asks of the nodes that get a file.
type Deployment struct {
	// Running returns the job or pipe that runs under j's name. Its File is nil if there is none. It may be nil itself.
	Running func(j *plan.Plan) (Running, error)
	// Replay says that the file is for a replay, which keeps no earlier translation.
	Replay bool
	// LacksDelivery reports whether that job runs without plan.DeliveryPin. It is asked only if j's file needs that, and may be nil.
	LacksDelivery func(j *plan.Plan) (bool, error)
	// Accepts reports whether the nodes' build and format allow j's file for a new generation.
	Accepts func(j *plan.Plan) (bool, error)
	// Edition returns the one that j has there unless its file names one. It is asked only if j's translation depends on it, and may be nil.
	Edition func(j *plan.Plan) (edition.Edition, error)
}

// WithEdition returns the deployment with an edition that need not be asked for.
func (d Deployment) WithEdition(e edition.Edition) Deployment {
	d.Edition = func(*plan.Plan) (edition.Edition, error) { return e, nil }
	return d
}

// Running is a job or pipe that a deployment has.
type Running struct {
	File         []byte
	SQL, Version string // as in its source map
}

// RunningOf returns the job that has a file, as nodes store it.
func RunningOf(file []byte) Running {
	source := cmp.Or(sourcemap.Of(file), new(sourcemap.Map))
	return Running{file, source.SQL, source.Version}
}

// OfNode returns the Deployment that a node is in: with a format in force, and the file of what runs under each name.
func OfNode(inForce uint32, running func(name string) []byte) Deployment {
	return Deployment{
		Running: func(j *plan.Plan) (Running, error) { return RunningOf(running(j.Name)), nil },
		Accepts: func(j *plan.Plan) (bool, error) { return fitsFormat(j, inForce), nil },
	}
}

// Anywhere returns a Deployment that runs nothing, and accepts the newest translation.
func Anywhere() Deployment {
	return Deployment{Accepts: func(*plan.Plan) (bool, error) { return true, nil }}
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

// candidate returns the translation in a version, if it is valid and differs from the newest. corrected is nil if that is refused.
func (r result) candidate(v version, corrected *File) (_ candidate, ok bool) {
	f, err := r.open(v)
	if err != nil || (corrected != nil && sourcemap.Same(f.Text, corrected.Text)) {
		return candidate{}, false
	}
	p, err := f.Plan()
	return candidate{f, p}, err == nil
}

// latestCandidate returns the candidate of the latest version that has one.
func (r result) latestCandidate(corrected *File) (c candidate, ok bool) {
	for _, v := range versionsOf(r.text)[1:] {
		if c, ok = r.candidate(v, corrected); ok || r.ctx.Err() != nil {
			break
		}
	}
	return c, ok
}

func (d Deployment) open(r result) (*File, error) {
	r, err := d.inEdition(r)
	if err != nil {
		return nil, err
	}
	corrected, refusal := r.openNewest()
	if refusal == nil && (corrected.unfuse != nil || corrected.sorts || corrected.mayKeepOrder || corrected.keepsViews) {
		if r, err = d.likeRunning(r, corrected); err != nil {
			return nil, err
		}
		corrected, refusal = r.openNewest()
	}
	earlier, differ := r.latestCandidate(corrected)
	if !differ {
		return corrected, refusal
	}
	if f, err := d.kept(r, earlier.plan, corrected); f != nil || err != nil {
		return f, err
	}
	f, err := d.orReleased(r, corrected, refusal)
	if err != nil {
		return nil, err
	}
	return d.newestAccepted(r, f)
}

// kept returns the candidate with the version and the meaning of the job that runs under j's name, or nil.
func (d Deployment) kept(r result, j *plan.Plan, corrected *File) (*File, error) {
	if d.Running == nil || d.Replay {
		return nil, nil
	}
	stored, err := d.Running(j)
	if err != nil {
		return nil, err
	}
	running, invalid := job.LoadEither(r.name, stored.File)
	if invalid != nil {
		return nil, nil
	}
	// The new text can't tell the version: with an option that an earlier version ignores, it would look like an unchanged file of that.
	before, recorded := r, ""
	if stored.SQL != "" && dialect.IsScript(stored.SQL) == dialect.IsScript(r.text) {
		before.text, recorded = stored.SQL, stored.Version
		before.beside = schemasOf(stored.File)
	}
	v, known := before.runningAs(running, recorded)
	if !known {
		return nil, nil
	}
	if v.Has(translation.Delivery) && v.Types == "" && corrected != nil {
		lacks, err := d.lacksDeliveryFor(corrected)
		if err != nil {
			return nil, err
		}
		if lacks {
			v = version{Version: translation.FourthRelease}
		}
	}
	c, ok := r.candidate(v, corrected)
	if !ok || c.plan.Meaning() != running.Meaning() {
		return nil, nil
	}
	if corrected == nil {
		if _, err := before.openNewest(); err == nil { // it is the edit that is refused
			return nil, nil
		}
	}
	c.Warnings = r.keptWarnings(c.plan)
	return c.File, nil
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
func (d Deployment) newestAccepted(r result, corrected *File) (*File, error) {
	p, invalid := corrected.Plan()
	if invalid != nil {
		return corrected, nil
	}
	if accepted, err := d.Accepts(p); err != nil || accepted {
		return corrected, err
	}
	needs := formatOf(p)
	for _, v := range versionsOf(r.text)[1:] {
		c, ok := r.candidate(v, corrected)
		unreleased := dialect.IsScript(r.text) && !v.Has(translation.EngineReaders)
		if !ok || unreleased || formatOf(c.plan) >= needs {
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
