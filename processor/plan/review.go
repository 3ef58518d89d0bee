package plan

// Review is what the parser has found out about a job's file, besides its meaning.
type Review struct {
	Uses map[string]uint16 // all that the job pins: Plan.Pins, its syntax and its corrections
	// SinkFormat and SyntaxFormat are the first formats that have the job's sinks, and its syntax.
	SinkFormat, SyntaxFormat uint32

	Warnings    []string
	Corrections []string // those of the Warnings that a replay would mend
	Consistency []string // further warnings, for whoever validates or applies the job
	Loop        string   // why the job would read its own rows without end, or ""
	Unsaid      error    // what the file must say to run in a region, and does not
	Unfit       error    // what a new job is refused for, and a running one is warned of
}
