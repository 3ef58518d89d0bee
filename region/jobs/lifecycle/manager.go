package lifecycle

import (
	"context"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/residency"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/jobs/progress"
	"github.com/watershed-db/watershed/region/jobs/workflow"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// Options says what a Manager works with.
type Options struct {
	config.Config
	Checks
	Router      *router.Router
	Coordinator *coordinator.Coordinator
	Workflows   *workflow.Runner
	Progress    *progress.Tracker
	Guard       Guard
	Catalog     Catalog
	Nodes       Nodes
	// Stopped is closed when the node stops. That ends the work that outlives its caller.
	Stopped <-chan struct{}
	Logger  hclog.Logger
	// InPhases enters every batch as one is that is too large for a single command, for tests.
	InPhases bool
}

// Checks tell whether this node can run a job: call its functions, and write to its sinks.
type Checks struct {
	// Functions returns why this node can't call a job's function, or nil. Without it no job has one.
	Functions func(context.Context, *plan.Process) error
	// Folds is the same for folds.
	Folds Folds
	// CheckSink returns why this node can't write to a sink, or nil. It may be nil.
	CheckSink func(sinks.Sink) error
	// Rules returns the rules of residency that are in force on this node.
	Rules func() residency.Rules
	// Fits asks whether a shared sink can take a job's rows, as emit.Fitter does. It may be nil.
	Fits func(context.Context, emit.Spec) error
	// TrySink returns why this node could not write to a sink, as emit.Trier does. It may be nil.
	TrySink func(context.Context, emit.Spec) error
	// Places returns where a sink's target is, as emit.Locator does. It may be nil.
	Places func(sinks.Sink) string
}

// Guard applies the grants of the caller that a context carries, and the deployment's limits. Its errors are statuses.
type Guard interface {
	// CheckFile refuses a job unless the caller has grants on its name, and on all that it reads and writes.
	CheckFile(context.Context, *plan.Plan) error
	// NeedJob refuses a caller without the call's role on a job. A grant on the deployment does not count.
	NeedJob(ctx context.Context, name string) error
	// ByDeployment reports whether a grant on the deployment allows the call for all jobs.
	ByDeployment(context.Context) bool
	// Checked returns the context for work that follows from what the call was allowed to do.
	Checked(context.Context) context.Context

	// ReadsResults reports whether the caller may see a job's file and rows.
	ReadsResults(ctx context.Context, job string) bool
	// ReadsRecords reports whether the caller may also see the records of a job's topics.
	ReadsRecords(ctx context.Context, job string) bool
	// VisibleJobs names those of some jobs that the caller may see, and counts the others.
	VisibleJobs(ctx context.Context, jobs []string) string
	// Withhold returns what is left of a text about a job's file for a caller who may not see that file.
	Withhold(text string) string
	// Quote appends a target's error to a sentence, in a form that can be redacted later.
	Quote(sentence string, err error) string

	// RoomForJob is RoomForAnother, unless a job of that name runs.
	RoomForJob(name string) error
	// RoomForAnother refuses a generation if there are as many as allowed.
	RoomForAnother() error
	// RoomForAll refuses n generations unless there is room for all.
	RoomForAll(n int) error

	// Audit leaves the audit line and the event that a call of a method of the jobs' or the pipes' service would leave.
	Audit(ctx context.Context, pipe bool, method string, in, out any)
}

// Catalog brings this node's copy of the catalog up to date; read.Server is one.
type Catalog interface {
	// Find waits until look finds something in shard 0's state, or fails with NotFound once that state is known to be current.
	Find(ctx context.Context, what, name string, look func(*shard.State) bool) error
	// SyncCatalog returns when the copy has all that the region has acknowledged. asked words the error.
	SyncCatalog(ctx context.Context, asked string) error
}

// Nodes asks the deployment's other nodes.
type Nodes interface {
	// AtCoordinator calls call with a connection to the node that coordinates the region, or with nil if this node has to answer.
	AtCoordinator(ctx context.Context, call func(ctx context.Context, there grpc.ClientConnInterface) error) error
	// OldRows is shard.Snapshot.OldRows for all shards.
	OldRows(ctx context.Context, id crdt.GenerationID, input int, before catalog.Offsets) (shard.OldRows, error)
	// StateBytes returns the size of a job's state in this region.
	StateBytes(ctx context.Context, job string) uint64
	// DiskReports returns the free space of the nodes, in all regions that store data.
	DiskReports(context.Context) []*reportv1.RegionReport
	// LoadReports returns the load of the nodes, in all regions.
	LoadReports(context.Context) []*reportv1.RegionReport
}

// Manager makes the decisions about jobs that are asked of one node. It is safe for concurrent use.
type Manager struct {
	o Options
}

// New returns a Manager.
func New(o Options) *Manager { return &Manager{o} }

// Call is one request about jobs, or about pipes.
type Call struct {
	*Manager
	Pipes                 bool
	ForReplay             bool // files are checked as those of a new generation
	AcceptsMissingHistory bool
	Expected              []catalog.Expected // the condition on which files are applied

	// These are set for a member of a Batch.
	before   []*plan.Plan // files are checked as if these were applied
	together []string     // the jobs of all files of its batch
	replayed []string     // the jobs that are replaced before the file is applied
}
