package job

import "github.com/watershed-db/watershed/processor/plan"

// Load is ParsePinned for Watershed's own packages. A node makes its plans here, and never holds a Job.
func Load(filename string, src []byte, pins []Pinned) (*plan.Plan, error) {
	return load(filename, src, func(filename string, src []byte) (*Job, error) { return ParsePinned(filename, src, pins) })
}

// LoadJob is Parse for Watershed's own packages.
func LoadJob(filename string, src []byte) (*plan.Plan, error) { return load(filename, src, Parse) }

// LoadPipe is ParsePipe for Watershed's own packages.
func LoadPipe(filename string, src []byte) (*plan.Plan, error) { return load(filename, src, ParsePipe) }

// LoadEither is ParseEither for Watershed's own packages.
func LoadEither(filename string, src []byte) (*plan.Plan, error) {
	return load(filename, src, ParseEither)
}

func load(filename string, src []byte, parse func(string, []byte) (*Job, error)) (*plan.Plan, error) {
	j, err := parse(filename, src)
	if err != nil {
		return nil, err
	}
	return j.reviewed(filename), nil
}

// reviewed returns the job's plan, with all else that a node asks about its file.
func (j *Job) reviewed(filename string) *plan.Plan {
	p := j.bare()
	p.Review = plan.Review{
		Uses:         j.uses(),
		SinkFormat:   formatOf(j.SinkPins()),
		SyntaxFormat: formatOf(j.SyntaxPins()),
		Warnings:     j.Warnings(),
		Corrections:  j.CorrectionWarnings(),
		Consistency:  j.consistencyWarnings(p),
		Loop:         j.Loop(),
		Unsaid:       j.RequireTopics(filename),
		Unfit:        j.RequireFit(filename),
	}
	return p
}

func formatOf(pins []Pinned) (format uint32) {
	for _, p := range pins {
		format = max(format, p.Format())
	}
	return format
}

// BuiltinsOf is Job.Builtins for a plan.
func BuiltinsOf(p *plan.Plan) []Pinned { return sortedPins(p.Review.Uses) }

// VersionsOf returns all versions that a plan was loaded with, for Watershed's own packages.
func VersionsOf(p *plan.Plan) []Pinned { return sortedPins(p.Versions) }
