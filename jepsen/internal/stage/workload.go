package stage

import (
	"context"

	processor "github.com/watershed-db/watershed/processor/sdk/go"
)

// Workload puts one kind of load on a deployment, and judges what comes of it. It shares no job, table or topic with another one.
// It records its operations in the stage's Journal, and what it finds in its Verdicts.
type Workload interface {
	// Setup creates its topics, jobs and tables. All nodes are ready, and no fault has begun. An error leaves the test undecided.
	Setup(ctx context.Context) error
	// Load runs until ctx ends, through all faults and until every series of the Journal has succeeded again after them. It checks
	// at once what can be checked at once.
	Load(ctx context.Context)
	// Check judges the rest, after Load has returned. It waits only by the stage's Eventually.
	Check(ctx context.Context)
}

// Processor is the name under which the command offers the functions of all kinds.
const Processor = "jepsen"

// Kind is a workload by its name.
type Kind struct {
	Name  string
	About string // half a line, for --help
	// NeedsKafka says that it has nodes write to their region's log, which Pulsar does not take.
	NeedsKafka bool
	// Elastic says that its checkers follow mirrors, archives, and changes of the regions and shards. It calls AddInput.
	Elastic bool
	// OffersJobs says that it calls AddJob.
	OffersJobs bool
	// RealOnly says that it needs a program which is not simulated.
	RealOnly bool
	// Recordable says that it can continue a recording of itself. It draws its jobs by Design, and passes what it needs to Remember.
	Recordable bool
	// OnRequest says that it is not among those that seeds combine.
	OnRequest bool
	// Functions are what its jobs call. The command itself is the processor that offers them.
	Functions []processor.Function
	// New makes the workload before any node runs, so it may add to their configuration.
	New func(*Stage) (Workload, error)
}
