package plan

import "slices"

// Startup says at which offset each partition of an input begins. Every record from there on counts, whatever its time. The zero Startup
// is the earliest offset.
type Startup struct {
	Mode      StartupMode
	Timestamp int64 // of FromTimestamp, in ms
	// Group is "", or a consumer group. Its committed offsets come first, and Mode is for the partitions that have none.
	Group string
}

// StartupMode is a way to find a partition's first offset.
type StartupMode uint8

// The startup modes.
const (
	FromEarliest  StartupMode = iota
	FromLatest                // the partition's end when the job is applied
	FromTimestamp             // its first record whose timestamp is at least Startup.Timestamp
)

// Transient reports whether the offsets depend on when they are asked for. A replay then takes those of the running job.
func (s Startup) Transient() bool { return s.Mode == FromLatest || s.Group != "" }

// HasStartups reports whether any of the job's sources has a Startup.
func (p *Plan) HasStartups() bool {
	return slices.ContainsFunc(p.Sources(), func(in Input) bool { return in.Startup != Startup{} })
}
