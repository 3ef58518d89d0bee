package job

import "github.com/watershed-db/watershed/processor/plan"

// Load reads the file of a job or a pipe that has begun with some pins, or a file that is to take its place.
func Load(filename string, src []byte, pins []Pinned) (*plan.Plan, error) {
	return load(filename, src, func(filename string, src []byte) (*Job, error) { return ParsePinned(filename, src, pins) })
}

// Begin is LoadEither for a generation that begins with some of plan.Stored. SourceOrder and FixedEpoch follow from its sinks.
func Begin(filename string, src []byte, stored plan.Stored) (*plan.Plan, error) {
	return load(filename, src, func(filename string, src []byte) (*Job, error) {
		return parseAs(filename, src, terms{stored: stored}, "job", jobMembers, (*parser).jobOrPipe)
	})
}

// LoadAs reads the file of a generation that has begun again, as if it had another plan.Stored.
func LoadAs(p *plan.Plan, stored plan.Stored) (*plan.Plan, error) {
	return load(p.Name, p.File, func(filename string, src []byte) (*Job, error) {
		return parseAs(filename, src, terms{p.Review.Pins, stored}, "job", jobMembers, (*parser).jobOrPipe)
	})
}

// loadLike reads another file for the generation that a plan is of.
func loadLike(filename string, src []byte, p *plan.Plan) (*plan.Plan, error) {
	if p.Review.Begins {
		return Begin(filename, src, p.Stored)
	}
	return Load(filename, src, PinsOf(p))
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
		Warnings:    j.Warnings(),
		Consistency: j.consistencyWarnings(p),
		Loop:        j.Loop(),
		Unsaid:      j.RequireTopics(filename),
		Unfit:       j.RequireFit(filename),
	}
	j.settleStored(p)
	return p
}
